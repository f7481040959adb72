// Keeps the lookups in a queue that is ordered by the time at which they are due.
#include "features/dns/proxy/prefetcher.h"

#include "base/text.h"
#include "features/dns/proxy/answer.h"
#include "features/dns/proxy/proxy.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

// These times precede those of all repeated lookups.
Instant first_due(const Question &question)
{
	return Instant() + Duration(question.is_ipv4 ? 0 : 1);
}

const char *why_no_address(const Answer &answer)
{
	if (answer.protected_address)
		return "its address is in a protected network; see dns.allow_private_answers";
	if (!answer.addresses.empty())
		return "it is an alias of a denied name";
	return answer.rcode == Rcode::nxdomain ? "the name does not exist" : "the name has no address";
}

} // namespace

Prefetcher::Prefetcher(const Clock &clock, Grants &grants, const Settings &settings,
		       std::uint32_t queries_per_second)
    : clock_(clock), grants_(grants), settings_(settings),
      query_interval_(Duration(Seconds(1)) / std::max(queries_per_second, 1U))
{
}

Prefetcher::Lookup Prefetcher::carried_over(const Question &question, const NameRules &rules,
					    const std::vector<model::GroupNumber> &groups) const
{
	const auto known = lookups_.find(question);
	if (known == lookups_.end())
		return {groups, first_due(question)};
	const Lookup &old = known->second;
	const auto had_group = [&](model::GroupNumber group) {
		return std::ranges::count(old.groups, rules_.group_named(rules.group_name(group))) != 0;
	};
	const Instant due = std::ranges::all_of(groups, had_group) ? old.due : first_due(question);
	return {groups, due, {}, old.problem, old.failure_count, old.is_awaited};
}

void Prefetcher::set_list(const NameRules &rules, const PrefetchList &list)
{
	const std::lock_guard lock(mutex_);
	Lookups next;
	for (const auto &[name, wanted] : list.names)
		for (const bool is_ipv4 : {false, true})
			if (Question question{name, is_ipv4};
			    (is_ipv4 ? wanted.needs_ipv4 : wanted.needs_ipv6) &&
			    !is_closed(settings_, name) && settings_.upstreams_for(name) != 0) {
				Lookup lookup = carried_over(question, rules, wanted.groups);
				next.emplace_hint(next.end(), std::move(question), std::move(lookup));
			}
	queue_.clear();
	lookups_ = std::move(next);
	rules_ = rules;
	list_time_ = clock_.now();
	if (!start_end_ && may_allow_traffic(rules))
		await_first_answers();
	for (auto lookup = lookups_.begin(); lookup != lookups_.end(); ++lookup)
		if (!open_.contains(lookup->first))
			schedule(lookup, lookup->second.due);
}

// A restart does not wait for the names whose grants it has restored.
void Prefetcher::await_first_answers()
{
	const Instant now = clock_.now();
	start_end_ = now + start_timeout;
	if (lookups_.empty())
		return;
	for (auto &[question, lookup] : lookups_)
		lookup.is_awaited = true;
	grants_.for_each([&](const Grant &grant) {
		for (const bool is_ipv4 : {false, true})
			if (const auto found = lookups_.find({grant.name, is_ipv4});
			    found != lookups_.end() && grant.target.empty()) {
				found->second.is_awaited = false;
				found->second.due = now;
			}
	});
}

void Prefetcher::schedule(Lookups::iterator lookup, Instant due)
{
	if (lookup->second.queued)
		queue_.erase(*lookup->second.queued);
	lookup->second.due = due;
	lookup->second.queued = queue_.emplace(due, &lookup->first);
}

void Prefetcher::retry(Lookups::iterator lookup, const char *problem)
{
	constexpr std::uint8_t doubling_limit_count = 8;
	Lookup &failed = lookup->second;
	failure_count_++;
	failed.problem = problem;
	failed.is_awaited = false;
	schedule(lookup, clock_.now() + std::min(Seconds(1 << failed.failure_count), longest_retry));
	if (failed.failure_count < doubling_limit_count)
		failed.failure_count++;
}

std::vector<Question> Prefetcher::take_due()
{
	const std::lock_guard lock(mutex_);
	const Instant now = clock_.now();
	std::erase_if(open_, [&](const auto &open) {
		const bool is_lost = now >= open.second + lost_timeout;
		if (const auto lookup = is_lost ? lookups_.find(open.first) : lookups_.end();
		    lookup != lookups_.end())
			retry(lookup, "no upstream answers");
		return is_lost;
	});
	next_query_ = std::max(next_query_, now - 2 * period); // A late call may catch up.
	std::vector<Question> due;
	while (!queue_.empty() && queue_.begin()->first <= now && next_query_ <= now &&
	       open_.size() < open_limit_count) {
		const Question &question = due.emplace_back(*queue_.begin()->second);
		queue_.erase(queue_.begin());
		lookups_.at(question).queued.reset();
		open_.emplace(question, now);
		next_query_ += query_interval_;
	}
	query_count_ += due.size();
	return due;
}

// Returns whether a group has recorded an address. As for a client's query, the addresses of a denied alias
// target are left out, because the owner of that domain could use them to block any address.
Result<bool> Prefetcher::record(const GrantPolicy &policy, Lookups::iterator lookup, const Answer &answer)
{
	const std::string &name = lookup->first.name;
	std::vector<std::string_view> targets;
	for (const Alias &alias : answer.aliases) {
		if (is_closed(settings_, alias.target))
			return false;
		targets.push_back(alias.target);
	}
	const auto opens = [&](model::GroupNumber group, std::span<const std::string_view> through) {
		return policy.rules.membership(group, name, through).value_or(Membership()).opens;
	};
	bool has_address = false;
	for (const model::GroupNumber group : lookup->second.groups) {
		const bool is_denied_alias = !targets.empty() && opens(group, {}) && !opens(group, targets);
		const auto addresses = is_denied_alias ? std::span<const Address>() : answer.addresses;
		if (addresses.empty() && targets.empty())
			continue;
		NW_TRY(grants_.bind(
			{policy, {.group = group}, name, addresses, answer.address_ttl_s, answer.aliases}));
		has_address |= !addresses.empty();
	}
	return has_address;
}

void Prefetcher::on_answer(const Question &question, const Answer *answer)
{
	const std::lock_guard lock(mutex_);
	open_.erase(question);
	const auto lookup = lookups_.find(question);
	if (lookup == lookups_.end())
		return;
	if (!answer)
		return retry(lookup, "no upstream answers");
	if (answer->rcode != Rcode::ok && answer->rcode != Rcode::nxdomain)
		return retry(lookup, "the upstream answers with an error");
	const auto policy = grants_.policy();
	const bool is_current = policy && &policy->rules.tables() == &rules_.tables();
	const Result<bool> recorded =
		is_current ? record(*policy, lookup, *answer) : fail(ErrorKind::conflict, "another policy");
	if (!recorded && recorded.error().kind == ErrorKind::conflict) // The policy has just changed.
		return schedule(lookup, lookup->second.due);
	if (!recorded)
		return retry(lookup, "its addresses could not be granted; see `neuwerkctl dns grants`");
	lookup->second.problem = *recorded ? nullptr : why_no_address(*answer);
	lookup->second.failure_count = 0;
	lookup->second.is_awaited = false;
	schedule(lookup,
		 clock_.now() + std::clamp(Seconds(answer->lifetime_s + 1),
					   *recorded ? shortest_interval : empty_interval, longest_interval));
}

Prefetcher::Status Prefetcher::status() const
{
	const std::lock_guard lock(mutex_);
	const Instant now = clock_.now();
	Status status{.query_count = query_count_, .failure_count = failure_count_};
	for (auto lookup = lookups_.begin(); lookup != lookups_.end(); status.name_count++) {
		const std::string &name = lookup->first.name;
		bool is_unresolved = true;
		const char *problem = nullptr; // that of IPv4 comes last
		for (; lookup != lookups_.end() && lookup->first.name == name; ++lookup) {
			status.awaited_count += lookup->second.is_awaited && now < *start_end_ ? 1 : 0;
			problem = lookup->second.problem;
			is_unresolved &= problem != nullptr;
		}
		// Many web rules are resolved only for IPv6, and many servers have no such address.
		is_unresolved &= std::prev(lookup)->first.is_ipv4;
		if (is_unresolved && status.unresolved_count++ == 0)
			status.first_unresolved = text(name, ": ", problem);
	}
	if (!queue_.empty()) {
		const Instant due = queue_.begin()->first;
		status.delay = std::max(Duration(), now - (due <= first_due({"", false}) ? list_time_ : due));
	}
	return status;
}

} // namespace neuwerk::names
