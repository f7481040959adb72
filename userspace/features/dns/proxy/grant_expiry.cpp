// Extends the grants that flows use, and removes those that have expired or must make space.
#include "features/dns/proxy/grant_expiry.h"

#include "features/dns/proxy/refresher.h"

#include <algorithm>
#include <map>

namespace neuwerk::names {

// An address that is always in use would keep every name that it ever had: flows hold the latest ones only.
void GrantExpiry::hold(const std::vector<Contact> &contacts, std::int64_t now_s)
{
	std::map<std::pair<Address, model::GroupNumber>, bool> uses; // by address and group
	std::vector<std::pair<Host *, HostAddress *>> held;
	table_.for_each([&](Host &host) {
		for (HostAddress &entry : host.addresses()) {
			const auto flows =
				std::ranges::equal_range(contacts, entry.address, {}, &Contact::remote);
			entry.is_in_use = false;
			if (flows.empty() || (!host.membership->opens && !host.membership->denials.empty()))
				continue;
			const auto [use, is_new] = uses.try_emplace({entry.address, host.group});
			if (is_new)
				use->second = std::ranges::any_of(flows, [&](const Contact &flow) {
					return rules_.holds(host.group, flow.inside);
				});
			if (use->second)
				held.emplace_back(&host, &entry);
		}
	});
	const auto kind_of = [](const std::pair<Host *, HostAddress *> &each) {
		return std::tie(each.second->address, each.first->group, each.first->membership->sets);
	};
	std::ranges::sort(held, [&](const auto &a, const auto &b) {
		return kind_of(a) != kind_of(b) ? kind_of(a) < kind_of(b)
						: a.second->answered_s > b.second->answered_s;
	});
	for (std::size_t at = 0, rank = 0; at < held.size(); at++) {
		rank = at > 0 && kind_of(held[at]) == kind_of(held[at - 1]) ? rank + 1 : 0;
		if (rank >= Grants::held_names_per_address)
			continue;
		HostAddress &entry = *held[at].second;
		entry.is_in_use = true;
		entry.used_s = now_s;
		held[at].first->last_use = table_.use_count;
		entry.until_s = std::max<Second>(entry.until_s, now_s + options_.idle_s);
		table_.report(*held[at].first, entry, true);
	}
}

void GrantExpiry::expire(Host &host, std::size_t index)
{
	if (host.membership->opens)
		refresher_.on_expired(table_.grant_of(host, host.addresses()[index]));
	table_.remove(host, index);
}

void GrantExpiry::sweep(const std::vector<Contact> &contacts, std::int64_t now_s)
{
	hold(contacts, now_s);
	// The refresh must be answered before the next sweep.
	const std::int64_t refresh_end_s = now_s + 2 * std::int64_t{options_.sweep_period_s};
	table_.for_each([&](Host &host) {
		for (std::size_t at = host.addresses().size(); at-- > 0;) {
			const HostAddress &entry = host.addresses()[at];
			if (entry.until_s < now_s && entry.ttl_end_s < now_s) {
				expire(host, at);
				continue;
			}
			if (entry.until_s < refresh_end_s && host.membership->opens)
				refresher_.on_expiring(table_.grant_of(host, entry), now_s);
			table_.name_if_unnamed(host, entry);
		}
		// An expired alias still matters to deny rules while its addresses are granted.
		const std::int64_t oldest_s =
			host.addresses().empty()
				? Second(now_s)
				: std::ranges::min(host.addresses(), {}, &HostAddress::answered_s).answered_s;
		for (std::size_t at = host.targets().size(); at-- > 0;)
			if (host.targets()[at].until_s < oldest_s) {
				aliases_.remove_target(host, at);
				table_.update_membership(host);
			}
		table_.drop_if_empty(host);
	});
	is_all_in_use_ = false;
}

// Evicts a sixteenth at once, because that sorts all hosts. Names without an effect go first and those of
// small groups last, so that one group cannot displace the others.
void GrantExpiry::evict_if_full()
{
	constexpr std::size_t small_group_count = Grants::limit_count / 64;
	if (is_all_in_use_ || !table_.is_filled(FillLevel::before_eviction))
		return;
	std::vector<std::tuple<bool, bool, std::uint64_t, Host *>> order;
	auto group_sizes = table_.group_sizes();
	table_.for_each([&](Host &host) {
		order.emplace_back(*host.membership != Membership(),
				   group_sizes[host.group] < small_group_count, host.last_use, &host);
	});
	std::ranges::sort(order);
	for (auto next = order.begin(); next != order.end() && table_.is_filled(FillLevel::after_eviction);
	     ++next) {
		Host &host = *std::get<Host *>(*next);
		for (std::size_t at = host.addresses().size(); at-- > 0;)
			if (!host.addresses()[at].is_in_use || !std::get<0>(*next)) {
				expire(host, at);
				evicted_count++;
			}
		while (host.addresses().empty() && !host.targets().empty())
			aliases_.remove_target(host, 0);
		table_.drop_if_empty(host);
	}
	is_all_in_use_ = table_.is_filled(FillLevel::after_eviction);
}

// Makes space for an answer among the addresses of one name. If all are in use, one of them is evicted too.
// Its flows continue until the next policy change.
void GrantExpiry::evict_addresses(Host &host, std::span<const Address> coming)
{
	std::span<const HostAddress> addresses = host.addresses();
	if (addresses.size() + coming.size() <= Grants::addresses_per_name)
		return;
	std::vector<Address> sorted(coming.begin(), coming.end());
	std::ranges::sort(sorted);
	const auto is_coming = [&](const HostAddress &entry) {
		return std::ranges::binary_search(sorted, entry.address);
	};
	const auto rank = [&](const HostAddress &entry) {
		return std::tuple(is_coming(entry), entry.is_in_use, std::int64_t{entry.used_s});
	};
	const std::size_t new_count =
		coming.size() - static_cast<std::size_t>(std::ranges::count_if(addresses, is_coming));
	while (addresses.size() + new_count > Grants::addresses_per_name) {
		const auto oldest = std::ranges::min_element(addresses, {}, rank);
		if (oldest == addresses.end() || is_coming(*oldest))
			return;
		expire(host, static_cast<std::size_t>(oldest - addresses.begin()));
		addresses = host.addresses();
		evicted_count++;
	}
}

} // namespace neuwerk::names
