// Guards the active GrantIndex with one lock. The index of a new policy is filled without that lock.
#include "features/dns/proxy/grants.h"

#include "base/address.h"
#include "base/heap.h"
#include "policy/model/abi_address.h"
#include "features/dns/proxy/grant_index.h"
#include "features/dns/proxy/refresher.h"
#include "path/flow.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

constexpr std::size_t heap_trim_count = 10'000; // Freeing this many grants is worth a trim of the heap.

} // namespace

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

std::span<const Network> GrantPolicy::protected_for(std::string_view name) const
{
	const Domain *domain = find_domain(domains, name);
	return domain ? protected_in_domains.at(domain->allows_private_answers) : protected_networks;
}

// A flow counts while one of its directions is open.
void add_contacts(std::span<const nw_flow_line> flows, const RemoteFilter &is_wanted,
		  std::vector<Contact> &contacts, std::vector<Contact> *closed)
{
	for (const nw_flow_line &shared : flows) {
		nw_flow_line line;
		if (nw_read_sequenced(&shared, &line, NW_LINE_WORDS) != NW_READ_stable ||
		    line.protocol == NW_LINE_PROTOCOL_DEAD)
			continue;
		std::vector<Contact> *list = line.seen & (NW_SEEN_FIN | NW_SEEN_RST) ? closed : &contacts;
		if (list && (!is_wanted || is_wanted(model::from_abi(line.remote))))
			list->push_back({model::from_abi(line.remote), model::from_abi(line.inside)});
	}
}

void sort_contacts(std::vector<Contact> &contacts)
{
	std::ranges::sort(contacts);
	contacts.erase(std::ranges::unique(contacts).begin(), contacts.end());
}

Grants::Grants(Options options)
    : options_(std::move(options)),
      refresher_(std::make_unique<Refresher>(options_.refresh_s, options_.idle_s))
{
}
Grants::~Grants() = default;

std::int64_t Grants::now_s() const
{
	return options_.clock.now().time_since_epoch() / std::chrono::seconds(1);
}

Result<> Grants::swap_policy(GrantPolicy policy, const std::function<Result<>()> &activate)
{
	const auto shared = std::make_shared<const GrantPolicy>(std::move(policy));
	auto index = std::make_unique<GrantIndex>(shared, options_,
						  *refresher_); // the old one is freed without the lock
	const std::lock_guard handover_lock(handover_mutex_);
	std::unique_lock lock(mutex_);
	if (index_) {
		{
			GrantIndex::Handover all = index_->begin_handover([this] { mutex_.yield(); });
			lock.unlock();
			if (!index->take_over(
				    all)) { // Begin again: first the grants in use, then the newest.
				std::ranges::sort(all.hosts, std::greater(),
						  [](const Host::Pointer &host) { return host->last_use; });
				const std::vector<Contact> contacts = options_.open_contacts({});
				index = std::make_unique<GrantIndex>(shared, options_, *refresher_);
				index->take_over(all, &contacts);
				index->take_over(all);
			}
		}
		lock.lock();
		index->take_over(index_->end_handover());
		std::ranges::copy(index_->updates(), std::back_inserter(index->updates()));
	}
	const std::size_t carried = index->table().size();
	auto waiting = waiting_;
	version_++;
	index_.swap(index);
	adopt_waiting();
	auto activated = activate();
	if (!activated) {
		index_.swap(index);
		waiting_ = std::move(waiting);
		return activated;
	}
	carried_count_ += carried;
	if (waiting.size() + (index ? index->table().size() : 0) >= heap_trim_count)
		expect_free_memory();
	const std::lock_guard policy_lock(policy_mutex_);
	policy_ = shared;
	return {};
}

std::shared_ptr<const GrantPolicy> Grants::policy() const
{
	const std::lock_guard lock(policy_mutex_);
	return policy_;
}

// After one query has timed out, the following ones do not wait.
std::unique_lock<YieldingMutex> Grants::lock_for_query()
{
	std::unique_lock lock(mutex_, std::try_to_lock);
	if (!lock && !is_stalled_) // by the wall clock: ThreadSanitizer does not know the other wait
		(void)lock.try_lock_until(std::chrono::system_clock::now() + bind_timeout);
	is_stalled_.store(!lock, std::memory_order_relaxed);
	return lock;
}

Result<> Grants::bind(const Answered &answered)
{
	Receipt *receipt = answered.verdict.other_groups.empty() && answered.asked_target.empty()
				   ? answered.receipt
				   : nullptr;
	if (receipt && *receipt == Receipt{version_, answered.age_s, answered.verdict.group})
		return {};
	const auto lock = lock_for_query();
	if (!lock)
		return fail(ErrorKind::unavailable, "its addresses could not be granted in time");
	if (!index_ || &answered.policy != &index_->policy())
		return fail(ErrorKind::conflict, "another policy is active");
	const std::uint64_t removal_count = index_->table().removal_count;
	auto bound = index_->bind(answered, now_s());
	if (index_->table().removal_count != removal_count)
		version_++;
	else if (receipt && bound)
		*receipt = {version_, answered.age_s, answered.verdict.group};
	if (!index_->updates().empty())
		has_updates_ = true;
	return bound;
}

void Grants::adopt(std::vector<Grant> grants, Duration timeout)
{
	const Instant until = options_.clock.now() + timeout;
	const std::int64_t now = now_s();
	const std::lock_guard lock(mutex_);
	version_++;
	for (Grant &grant : grants)
		if (!(index_ && index_->adopt(grant, now)) && waiting_.size() < limit_count)
			waiting_.emplace_back(until, std::move(grant));
	has_updates_ = index_ && !index_->updates().empty();
}

void Grants::adopt_waiting()
{
	const Instant now = options_.clock.now();
	const std::int64_t seconds = now_s();
	const bool is_first = !policy(); // Restored grants wait for the first policy without a timeout.
	std::erase_if(waiting_, [&](const auto &each) {
		return (!is_first && each.first < now) || index_->adopt(each.second, seconds);
	});
	waiting_.shrink_to_fit();
	has_updates_ = has_updates_ || !index_->updates().empty();
}

void Grants::sweep(const std::vector<Contact> &contacts, const std::vector<Contact> &closed)
{
	const std::lock_guard handover_lock(handover_mutex_);
	std::unique_lock lock(mutex_);
	if (!index_)
		return;
	const std::size_t size = index_->table().size();
	version_++;
	const EvictedGrants evicted = index_->sweep(contacts, closed, now_s(), [this] {
		mutex_.yield();
		version_++;
	});
	if (size >= index_->table().size() + heap_trim_count)
		expect_free_memory();
	lock.unlock();
	const std::vector<Contact> later_contacts = contacts_of(evicted, options_);
	lock.lock();
	index_->restore_used(evicted, later_contacts);
	version_++;
	adopt_waiting();
}

std::vector<std::string> Grants::origins_of(std::string_view target, const Address &client)
{
	const auto lock = lock_for_query();
	return lock && index_ ? index_->origins_of(target, client, now_s()) : std::vector<std::string>();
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
	return refresher_->take_questions(index_ ? limit : 0, [&](const Grant &grant) {
		const NameRules &rules = index_->policy().rules;
		return rules.membership(rules.group_named(grant.group), grant.name)
			.value_or(Membership())
			.opens;
	});
}

void Grants::on_refreshed(const Question &question, std::span<const Address> addresses,
			  std::span<const Alias> aliases)
{
	const std::lock_guard lock(mutex_);
	version_++;
	// The other gateways of the zone may have seen no use, but can get the next connection.
	for (const Grant &grant : refresher_->on_answer(question, addresses, aliases, now_s()))
		(void)index_->adopt(grant, now_s(), true);
	has_updates_ = true;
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

std::vector<Grant> Grants::take_updates()
{
	if (!has_updates_)
		return {};
	const std::lock_guard lock(mutex_);
	has_updates_ = false;
	return index_ ? std::exchange(index_->updates(), {}) : std::vector<Grant>();
}

void Grants::for_each(const std::function<void(Grant)> &visit, const std::optional<Address> &address,
		      std::string_view name) const
{
	const std::lock_guard lock(mutex_);
	if (index_)
		index_->for_each(visit, address, name);
}

void Grants::scan(const std::function<void(Grant)> &visit) const
{
	const std::lock_guard handover_lock(handover_mutex_);
	const std::lock_guard lock(mutex_);
	if (index_)
		index_->for_each(visit, {}, {}, [this] { mutex_.yield(); });
}

std::vector<Grant> Grants::list(const std::optional<Address> &address, std::string_view name) const
{
	std::vector<Grant> found;
	const auto add = [&](Grant grant) { found.push_back(std::move(grant)); };
	if (address || !name.empty())
		for_each(add, address, name);
	else
		scan(add);
	return found;
}

std::string Grants::name_of(const Address &address) const
{
	const std::lock_guard lock(mutex_);
	return index_ ? index_->table().name_of(address) : std::string();
}

Grants::Counts Grants::counts() const
{
	const std::lock_guard lock(mutex_);
	Counts counts = index_ ? index_->counts() : Counts();
	counts.carried = carried_count_;
	return counts;
}

} // namespace neuwerk::names
