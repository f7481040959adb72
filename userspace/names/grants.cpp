// One lock around the ledger in force. A new policy brings a new one, which is filled without that lock.
#include "names/grants.h"

#include "base/address.h"
#include "model/abi_address.h"
#include "names/ledger.h"
#include "names/refresher.h"
#include "path/flow.h"

#include <algorithm>

namespace neuwerk::names {

Grant Grant::shifted(std::int64_t by_s) const
{
	Grant moved = *this;
	for (std::int64_t *time : {&moved.answered_s, &moved.ttl_end_s, &moved.until_s})
		*time += by_s;
	return moved;
}

std::vector<Network> protected_networks(std::vector<Network> own, bool allows_private)
{
	// fd00:ec2::/32 and fd20:ce::/32 hold the metadata services of AWS and Google Cloud.
	for (const char *network :
	     {"127.0.0.0/8", "169.254.0.0/16", "fe80::/10", "fd00:ec2::/32", "fd20:ce::/32"})
		own.push_back(parse_network(network).value());
	if (allows_private)
		own.clear();
	for (const char *network : {"0.0.0.0/8", "224.0.0.0/3", "::/64", "ff00::/8"})
		own.push_back(parse_network(network).value());
	return own;
}

std::span<const Network> Terms::protected_for(std::string_view name) const
{
	const Domain *domain = find_domain(domains, name);
	return domain ? protected_in_domains.at(domain->allows_private_answers) : protected_networks;
}

// A flow counts while one of its directions is open.
std::vector<Contact> contacts_in(std::span<const nw_flow_line> lines)
{
	std::vector<Contact> found;
	for (const nw_flow_line &shared : lines)
		if (nw_flow_line line; nw_read_sequenced(&shared, &line, NW_LINE_WORDS) == NW_READ_stable &&
				       line.protocol != NW_LINE_PROTOCOL_DEAD &&
				       !(line.seen & (NW_SEEN_FIN | NW_SEEN_RST)))
			found.push_back({model::from_abi(line.remote), model::from_abi(line.inside)});
	std::ranges::sort(found);
	found.erase(std::ranges::unique(found).begin(), found.end());
	return found;
}

Grants::Grants(Parts parts)
    : parts_(parts), refresher_(std::make_unique<Refresher>(parts.refresh_s, parts.idle_s))
{
}
Grants::~Grants() = default;

std::int64_t Grants::now_s() const
{
	return parts_.clock.now().time_since_epoch() / std::chrono::seconds(1);
}

Result<> Grants::carry_over(Terms terms, const std::function<Result<>()> &flip)
{
	const auto shared = std::make_shared<const Terms>(std::move(terms));
	auto ledger = std::make_unique<Ledger>(shared, parts_,
					       *refresher_); // the old one is freed without the lock
	const std::lock_guard handover_lock(handover_mutex_);
	std::unique_lock lock(mutex_);
	if (ledger_) {
		{
			const Ledger::Handover all = ledger_->begin_handover();
			lock.unlock();
			ledger->take_over(all);
		}
		lock.lock();
		ledger->take_over(ledger_->end_handover());
		std::ranges::copy(ledger_->news(), std::back_inserter(ledger->news()));
	}
	const std::size_t carried = ledger->size();
	auto waiting = waiting_;
	ledger_.swap(ledger);
	adopt_waiting();
	auto flipped = flip();
	if (!flipped) {
		ledger_.swap(ledger);
		waiting_ = std::move(waiting);
		return flipped;
	}
	carried_count_ += carried;
	const std::lock_guard terms_lock(terms_mutex_);
	terms_ = shared;
	return {};
}

std::shared_ptr<const Terms> Grants::terms() const
{
	const std::lock_guard lock(terms_mutex_);
	return terms_;
}

// After one query has timed out, the following ones do not wait.
std::unique_lock<std::timed_mutex> Grants::lock_for_query()
{
	std::unique_lock lock(mutex_, std::try_to_lock);
	if (!lock && !is_stalled_) // by the wall clock: ThreadSanitizer does not know the other wait
		(void)lock.try_lock_until(std::chrono::system_clock::now() + bind_patience);
	is_stalled_.store(!lock, std::memory_order_relaxed);
	return lock;
}

Result<> Grants::bind(const Answered &answered)
{
	const auto lock = lock_for_query();
	if (!lock)
		return fail(ErrorKind::unavailable, "its addresses could not be granted in time");
	if (!ledger_ || &answered.terms != &ledger_->terms())
		return fail(ErrorKind::conflict, "another policy is active");
	auto bound = ledger_->bind(answered, now_s());
	if (!ledger_->news().empty())
		has_news_ = true;
	return bound;
}

void Grants::adopt(std::vector<Grant> grants, Duration patience)
{
	const Instant until = parts_.clock.now() + patience;
	const std::int64_t now = now_s();
	const std::lock_guard lock(mutex_);
	for (Grant &grant : grants)
		if (!(ledger_ && ledger_->adopt(grant, now)) && waiting_.size() < limit_count)
			waiting_.emplace_back(until, std::move(grant));
	has_news_ = ledger_ && !ledger_->news().empty();
}

void Grants::adopt_waiting()
{
	const Instant now = parts_.clock.now();
	const std::int64_t seconds = now_s();
	const bool is_first = !terms(); // those of before the start wait for it however long it takes
	std::erase_if(waiting_, [&](const auto &each) {
		return (!is_first && each.first < now) || ledger_->adopt(each.second, seconds);
	});
	has_news_ = has_news_ || !ledger_->news().empty();
}

void Grants::sweep(const std::vector<Contact> &contacts)
{
	const std::lock_guard handover_lock(handover_mutex_);
	const std::lock_guard lock(mutex_);
	if (!ledger_)
		return;
	ledger_->sweep(contacts, now_s());
	adopt_waiting();
	waiting_.shrink_to_fit();
}

std::vector<std::string> Grants::origins_of(std::string_view target, const Address &client)
{
	const auto lock = lock_for_query();
	return lock && ledger_ ? ledger_->origins_of(target, client, now_s()) : std::vector<std::string>();
}

void Grants::on_denied_packet(const Address &destination)
{
	const std::lock_guard lock(mutex_);
	refresher_->on_denied_packet(destination, now_s());
}

// A name that the policy no longer allows must not reach an upstream.
std::vector<Question> Grants::take_refreshes(std::size_t limit)
{
	const std::lock_guard lock(mutex_);
	return refresher_->take_questions(ledger_ ? limit : 0, [&](const Grant &grant) {
		const NameRules &rules = ledger_->terms().rules;
		return rules.membership(rules.group_named(grant.group), grant.name)
			.value_or(Membership())
			.opens;
	});
}

void Grants::on_refreshed(const Question &question, std::span<const Address> addresses,
			  std::span<const Alias> aliases)
{
	const std::lock_guard lock(mutex_);
	for (const Grant &grant : refresher_->on_answer(question, addresses, aliases, now_s()))
		(void)ledger_->adopt(grant, now_s());
	has_news_ = true;
}

std::vector<Grant> Grants::expired(const Address &address) const
{
	const std::lock_guard lock(mutex_);
	return refresher_->expired(address);
}

void Grants::remember_expired(const std::vector<Grant> &grants)
{
	const std::lock_guard lock(mutex_);
	for (const Grant &grant : grants)
		refresher_->on_expired(grant);
}

std::vector<Grant> Grants::take_news()
{
	if (!has_news_)
		return {};
	const std::lock_guard lock(mutex_);
	has_news_ = false;
	return ledger_ ? std::exchange(ledger_->news(), {}) : std::vector<Grant>();
}

std::vector<Grant> Grants::list(const std::optional<Address> &address, std::string_view name) const
{
	const std::lock_guard lock(mutex_);
	return ledger_ ? ledger_->list(address, name) : std::vector<Grant>();
}

std::string Grants::name_of(const Address &address) const
{
	const std::lock_guard lock(mutex_);
	return ledger_ ? ledger_->name_of(address) : std::string();
}

Grants::Counts Grants::counts() const
{
	const std::lock_guard lock(mutex_);
	return ledger_ ? Counts{ledger_->counts(), carried_count_, ledger_->evicted_count()} : Counts();
}

} // namespace neuwerk::names
