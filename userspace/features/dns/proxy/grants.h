// Tracks DNS grants (source group, name, address, expiry) and keeps the BPF map `grants` up to date.
//
// Answers, files and fabric members add grants. A new policy re-evaluates them, and a sweep expires them.
#pragma once

#include "abi/flow.h"
#include "base/clock.h"
#include "policy/dns/rules.h"
#include "features/dns/proxy/settings.h"
#include "features/dns/proxy/yielding_mutex.h"

#include <atomic>
#include <mutex>

namespace neuwerk::names {

// Times are seconds of the Clock.
struct Grant {
	std::string group, name;
	Address address;
	std::int64_t answered_s = 0, ttl_end_s = 0, until_s = 0;
	bool is_in_use = false;  // at the last sweep or eviction
	bool is_own = false;     // This node created it, and shares it.
	std::string target = {}; // If set, this is an alias of the name, and `address` is unspecified.
	bool opens = true;       // False: Neuwerk only remembers the address, for findings and deny rules.
	std::int64_t used_s = INT64_MIN; // when a flow last used it; not saved

	[[nodiscard]] Grant shifted(std::int64_t by_s) const; // to another clock
};

struct Alias { // the target of a CNAME record
	std::string target;
	std::uint32_t ttl_s;
};

// The parts of the policy and the configuration that decide about grants.
struct GrantPolicy {
	NameRules rules;
	std::vector<Network> protected_networks;
	std::uint32_t generation = 0;
	bool needs_server_names = false; // an encrypted hello would name another server, and be denied

	bool forwards_ipv6 = false;
	std::vector<Domain> domains = {};
	std::array<std::vector<Network>, 2> protected_in_domains = {}; // by Domain::allows_private_answers

	[[nodiscard]] std::span<const Network> protected_for(std::string_view name) const;
	[[nodiscard]] bool filters_like(const GrantPolicy &other) const
	{
		return protected_networks == other.protected_networks &&
		       protected_in_domains == other.protected_in_domains &&
		       needs_server_names == other.needs_server_names;
	}
};
// Returns the networks that no DNS answer may grant. Invalid destinations are always included. Loopback,
// link-local and `own` are included unless `allows_private`.
[[nodiscard]] std::vector<Network> protected_networks(std::vector<Network> own, bool allows_private);

struct Question {
	std::string name;
	bool is_ipv4;
	auto operator<=>(const Question &) const = default;
};

struct Contact { // of a flow
	Address remote, inside;
	auto operator<=>(const Contact &) const = default;
};
using RemoteFilter = std::function<bool(const Address &)>; // empty: every address
// Appends the contacts of the open flows, and to `closed` those of the others. sort_contacts() must follow.
void add_contacts(std::span<const nw_flow_line> flows, const RemoteFilter &is_wanted,
		  std::vector<Contact> &contacts, std::vector<Contact> *closed = nullptr);
void sort_contacts(std::vector<Contact> &contacts); // and removes duplicates

class GrantIndex;
class Refresher;

// Safe from every thread.
class Grants {
public:
	static constexpr std::size_t limit_count = 3 << 17;
	// These two are per name and group. A name may have more unused addresses until the next eviction.
	static constexpr std::size_t unused_addresses_per_name = 512;
	static constexpr std::size_t addresses_per_name = 8192;
	static constexpr std::int64_t alias_grace_s = 30; // A cache counts the TTL from a later moment.
	static constexpr std::size_t held_names_per_address = 64;
	static constexpr std::uint32_t ttl_floor_s = 60;
	static constexpr Duration bind_timeout = std::chrono::seconds(1);

	struct Options {
		const Clock &clock;
		std::span<__u64> table; // both banks; empty: this node has no data ports
		std::uint64_t hash_seed = 0;
		std::uint32_t idle_s = 420;  // that a grant outlives its TTL, and its last flow
		std::uint32_t refresh_s = 0; // for which a grant is refreshed after its last use; 0: never
		std::uint32_t sweep_period_s = 30;
		// Reads the connections that are open now, in ascending order. Any thread may call it.
		std::function<std::vector<Contact>(const RemoteFilter &)> open_contacts =
			[](const RemoteFilter &) { return std::vector<Contact>(); };
	};
	explicit Grants(Options options);
	~Grants();

	// Fills the bank of the new generation, which no packet reads, and calls `activate`. If that fails,
	// nothing changes.
	[[nodiscard]] Result<> swap_policy(GrantPolicy policy, const std::function<Result<>()> &activate);
	[[nodiscard]] std::shared_ptr<const GrantPolicy> policy() const; // null: no policy yet

	// Stays with a cached answer. Binding that answer again in the same second, for the same group,
	// changes nothing unless a grant was removed in between.
	struct Receipt {
		std::uint64_t version = 0;
		std::uint32_t age_s = 0;
		model::GroupNumber group = NW_NO_GROUP;
		bool operator==(const Receipt &) const = default;
	};
	struct Answered {
		const GrantPolicy &policy; // of the verdict
		const NameVerdict &verdict;
		std::string_view name;
		std::span<const Address> addresses;
		std::uint32_t ttl_s;
		std::span<const Alias> aliases = {};
		std::string_view asked_target = {}; // The client asked for this target of `name`.
		std::uint32_t age_s = 0;            // of the aliases, in the cache
		Receipt *receipt = nullptr;
		// Receives the grants of this answer that this node has not yet delivered to its zone.
		std::vector<Grant> *undelivered = nullptr;
	};
	// Packets to the addresses pass when it returns. Fails with conflict if another policy is active,
	// with resource_exhausted, or with unavailable after bind_timeout.
	[[nodiscard]] Result<> bind(const Answered &answered);
	// A grant that the policy refuses waits up to `timeout` for another policy.
	void adopt(std::vector<Grant> grants, Duration timeout);
	// `closed` are the connections since the last sweep that have ended. Both lists are ascending.
	void sweep(const std::vector<Contact> &contacts, const std::vector<Contact> &closed = {});

	// The names that are an alias of `target` for this client.
	[[nodiscard]] std::vector<std::string> origins_of(std::string_view target, const Address &client);

	// refresher.h describes these five.
	void remember_expired(const std::vector<Grant> &grants);
	void on_denied_packet(const Address &destination);
	[[nodiscard]] std::vector<Question> take_refreshes(std::size_t limit);
	void on_refreshed(const Question &question, std::span<const Address> addresses,
			  std::span<const Alias> aliases);
	[[nodiscard]] std::vector<Grant> expired(const Address &address) const;

	// Returns the grants that are new, or that expire much later than their last update said.
	[[nodiscard]] std::vector<Grant> take_updates();
	// Calls `visit` under the lock, for each grant that list() would return.
	void for_each(const std::function<void(Grant)> &visit, const std::optional<Address> &address = {},
		      std::string_view name = {}) const;
	// The same for all grants, but queries are answered meanwhile. It may miss the grants that they add.
	void scan(const std::function<void(Grant)> &visit) const;
	[[nodiscard]] std::vector<Grant> list(const std::optional<Address> &address = {},
					      std::string_view name = {}) const;
	[[nodiscard]] std::string
	name_of(const Address &address) const; // the most recently answered name, or empty
	struct Counts {
		std::vector<std::pair<std::string, std::size_t>> by_group;
		std::uint64_t carried = 0, evicted = 0; // since the start
	};
	[[nodiscard]] Counts counts() const;
	[[nodiscard]] std::int64_t now_s() const;

private:
	void adopt_waiting();
	[[nodiscard]] std::unique_lock<YieldingMutex> lock_for_query();

	const Options options_;
	mutable std::mutex policy_mutex_; // never held long
	std::shared_ptr<const GrantPolicy> policy_;
	std::atomic<bool> has_updates_ = false, is_stalled_ = false;
	std::atomic<std::uint64_t> version_ = 1; // Whatever may remove a grant increments it under mutex_.

	// It is locked before the next mutex, and lets only one sweep, scan or handover run at a time.
	mutable std::mutex handover_mutex_;
	mutable YieldingMutex mutex_;
	std::unique_ptr<Refresher> refresher_;
	std::unique_ptr<GrantIndex> index_;
	std::vector<std::pair<Instant, Grant>> waiting_; // each with its deadline
	std::uint64_t carried_count_ = 0;
};

} // namespace neuwerk::names
