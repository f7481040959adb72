// Chooses the grants that make space, among those that no connection uses.
#include "features/dns/proxy/grant_eviction.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

using AddressSet = boost::unordered_flat_set<Address, HostTable::Hash>;

std::vector<Contact> contacts_with(const AddressSet &remotes, const Grants::Options &options)
{
	if (remotes.empty())
		return {};
	return options.open_contacts([&](const Address &remote) { return remotes.contains(remote); });
}

bool is_crowded(const Host &host)
{
	return host.addresses().size() > Grants::unused_addresses_per_name;
}

} // namespace

std::vector<Contact> contacts_of(const EvictedGrants &evicted, const Grants::Options &options)
{
	AddressSet remotes(evicted.size(), HostTable::Hash{options.hash_seed});
	for (const EvictedGrant &each : evicted)
		remotes.insert(each.entry.address);
	return contacts_with(remotes, options);
}

void GrantEviction::evict(Host &host, std::size_t index)
{
	expiry_.expire(host, index);
	evicted_count++;
}

void GrantEviction::restore_used(const EvictedGrants &evicted, const std::vector<Contact> &contacts)
{
	for (const EvictedGrant &each : evicted)
		if (Host *host = table_.find(each.group, each.name);
		    host && expiry_.is_used(*host, each.entry.address, contacts) &&
		    table_.merge(*host, each.entry, false))
			evicted_count--;
}

void GrantEviction::drop_if_no_address(Host &host)
{
	while (host.addresses().empty() && !host.targets().empty())
		aliases_.remove_target(host, 0);
	table_.drop_if_empty(host);
}

// Names without an effect go first and those of small groups last, so that one group cannot displace the
// others.
std::vector<Host *> GrantEviction::hosts_in_eviction_order() const
{
	constexpr std::size_t small_group_count = Grants::limit_count / 64;
	std::vector<std::tuple<bool, bool, std::uint64_t, Host *>> order;
	auto group_sizes = table_.group_sizes();
	table_.for_each([&](Host &host) {
		order.emplace_back(*host.membership != Membership(),
				   group_sizes[host.group] < small_group_count, host.last_use, &host);
	});
	std::ranges::sort(order);
	std::vector<Host *> hosts(order.size());
	std::ranges::transform(order, hosts.begin(), [](const auto &each) { return std::get<Host *>(each); });
	return hosts;
}

// Evicts a sixteenth at once, because that sorts all hosts.
void GrantEviction::evict_if_full(std::int64_t now_s)
{
	if (is_all_in_use_ || !table_.is_filled(FillLevel::before_eviction))
		return;
	const std::vector<Contact> contacts = options_.open_contacts({});
	expiry_.hold(contacts, now_s);
	EvictedGrants evicted;
	std::vector<Host *> visited; // A restored grant needs the aliases of its host, so they go last.
	std::size_t leaving_target_count = 0;
	for (Host *host : hosts_in_eviction_order()) {
		if (!table_.is_filled(FillLevel::after_eviction, leaving_target_count))
			break;
		if (host->addresses().empty()) {
			drop_if_no_address(*host);
			continue;
		}
		for (std::size_t at = host->addresses().size(); at-- > 0;) {
			const HostAddress &entry = host->addresses()[at];
			if (entry.is_in_use)
				continue;
			if (!expiry_.is_used(*host, entry.address,
					     contacts)) // or newer names hold the address
				evicted.push_back({host->group, std::string(host->name()), entry});
			evict(*host, at);
		}
		visited.push_back(host);
		leaving_target_count += host->addresses().empty() ? host->targets().size() : 0;
	}
	// A name without an effect matters only to a later policy. It yields to those that open an address.
	for (Host *host : visited)
		while (!host->addresses().empty() && *host->membership == Membership() &&
		       table_.is_filled(FillLevel::after_eviction, leaving_target_count))
			evict(*host, host->addresses().size() - 1);
	is_all_in_use_ = table_.is_filled(FillLevel::after_eviction, leaving_target_count);
	restore_used(evicted, contacts_of(evicted, options_));
	for (Host *host : visited)
		drop_if_no_address(*host);
}

std::vector<Host *> GrantEviction::crowded_hosts() const
{
	std::vector<Host *> hosts;
	table_.for_each([&](Host &host) {
		if (is_crowded(host))
			hosts.push_back(&host);
	});
	return hosts;
}

// `coming` is ascending. A name that is nearly full of used addresses keeps fewer unused ones.
void GrantEviction::trim(Host &host, const std::vector<Contact> &contacts, std::span<const Address> coming,
			 std::int64_t now_s, EvictedGrants &evicted)
{
	std::vector<std::pair<std::int64_t, std::size_t>> unused; // the last use or answer, and the index
	for (std::size_t at = 0; at < host.addresses().size(); at++) {
		HostAddress &entry = host.addresses()[at];
		entry.is_in_use = expiry_.is_used(host, entry.address, contacts);
		if (entry.is_in_use)
			entry.used_s = now_s;
		else if (!std::ranges::binary_search(coming, entry.address))
			unused.emplace_back(std::max<std::int64_t>(entry.used_s, entry.answered_s), at);
	}
	const std::size_t needed_count = host.addresses().size() - unused.size() + coming.size();
	const std::size_t space_count =
		Grants::addresses_per_name - std::min(needed_count, Grants::addresses_per_name);
	const std::size_t kept_count =
		std::min({unused.size(), Grants::unused_addresses_per_name, space_count / 2});
	std::ranges::sort(unused);
	unused.resize(unused.size() - kept_count);
	std::ranges::sort(unused, std::greater(), [](const auto &each) { return each.second; });
	for (const auto &[used_s, at] : unused) {
		evicted.push_back({host.group, std::string(host.name()), host.addresses()[at]});
		evict(host, at);
	}
}

EvictedGrants GrantEviction::sweep(const std::vector<Contact> &contacts, std::int64_t now_s,
				   const Pause &pause)
{
	is_all_in_use_ = false;
	EvictedGrants evicted;
	const auto trim_if_crowded = [&](Host &host) {
		if (is_crowded(host))
			trim(host, contacts, {}, now_s, evicted);
	};
	table_.for_each(trim_if_crowded, pause);
	return evicted;
}

void GrantEviction::make_room(const Host &host, std::span<const Address> coming, std::int64_t now_s)
{
	constexpr std::size_t crowded_count = 2 * Grants::unused_addresses_per_name;
	if (host.addresses().size() + coming.size() <= crowded_count)
		return;
	const auto unused_count = static_cast<std::size_t>(std::ranges::count_if(
		host.addresses(), [](const HostAddress &entry) { return !entry.is_in_use; }));
	const bool is_full = host.addresses().size() + coming.size() > Grants::addresses_per_name;
	const Instant begin = options_.clock.now();
	const bool is_due = begin < pause_end_ ? is_full && unused_count >= Grants::addresses_per_name / 4
					       : is_full || unused_count + coming.size() > crowded_count;
	if (!is_due)
		return;
	std::vector<Address> sorted(coming.begin(), coming.end());
	std::ranges::sort(sorted);
	const std::vector<Host *> hosts = crowded_hosts();
	AddressSet remotes(0, HostTable::Hash{options_.hash_seed});
	for (const Host *each : hosts)
		for (const HostAddress &entry : each->addresses())
			remotes.insert(entry.address);
	const std::vector<Contact> contacts = contacts_with(remotes, options_);
	EvictedGrants evicted;
	for (Host *each : hosts)
		trim(*each, contacts, sorted, now_s, evicted);
	restore_used(evicted, contacts_of(evicted, options_));
	const Instant end = options_.clock.now();
	pause_end_ = end + pause_factor * (end - begin);
}

} // namespace neuwerk::names
