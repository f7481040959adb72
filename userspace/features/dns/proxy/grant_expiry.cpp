// Extends the grants that flows use, and removes those that have expired.
#include "features/dns/proxy/grant_expiry.h"

#include "features/dns/proxy/refresher.h"

#include <algorithm>
#include <map>

namespace neuwerk::names {

namespace {

bool can_be_held(const Host &host)
{
	return host.membership->opens || host.membership->denials.empty();
}

} // namespace

bool GrantExpiry::is_used(const Host &host, const Address &address,
			  const std::vector<Contact> &contacts) const
{
	return can_be_held(host) &&
	       std::ranges::any_of(
		       std::ranges::equal_range(contacts, address, {}, &Contact::remote),
		       [&](const Contact &flow) { return rules_.holds(host.group, flow.inside); });
}

void GrantExpiry::for_each_use(const std::vector<Contact> &contacts, const UseVisitor &visit,
			       const Pause &pause)
{
	std::map<std::pair<Address, model::GroupNumber>, bool> uses; // by address and group
	const auto is_held = [&](const Host &host, const Address &address) {
		if (!can_be_held(host) ||
		    !std::ranges::binary_search(contacts, address, {}, &Contact::remote))
			return false;
		const auto [use, is_new] = uses.try_emplace({address, host.group});
		if (is_new)
			use->second = is_used(host, address, contacts);
		return use->second;
	};
	std::vector<GrantKey> competing;
	const auto visit_host = [&](Host &host) {
		for (HostAddress &entry : host.addresses()) {
			const bool has_flow = is_held(host, entry.address);
			if (has_flow && table_.host_count_of(entry.address) > Grants::held_names_per_address)
				competing.push_back({host.group, std::string(host.name()), entry.address});
			else
				visit(host, entry, has_flow);
		}
	};
	table_.for_each(visit_host, pause);
	rank_names(competing, visit);
}

// An address that is always in use would keep every name that it ever had: flows hold the latest ones only.
void GrantExpiry::rank_names(const std::vector<GrantKey> &used, const UseVisitor &visit)
{
	std::vector<std::pair<Host *, HostAddress *>> held;
	for (const auto &[group, name, address] : used)
		if (Host *host = table_.find(group, name))
			if (const auto entry =
				    std::ranges::find(host->addresses(), address, &HostAddress::address);
			    entry != host->addresses().end())
				held.emplace_back(host, &*entry);
	const auto kind_of = [](const std::pair<Host *, HostAddress *> &each) {
		return std::tie(each.second->address, each.first->group, each.first->membership->sets);
	};
	std::ranges::sort(held, [&](const auto &a, const auto &b) {
		return kind_of(a) != kind_of(b) ? kind_of(a) < kind_of(b)
						: a.second->answered_s > b.second->answered_s;
	});
	for (std::size_t at = 0, rank = 0; at < held.size(); at++) {
		rank = at > 0 && kind_of(held[at]) == kind_of(held[at - 1]) ? rank + 1 : 0;
		visit(*held[at].first, *held[at].second, rank < Grants::held_names_per_address);
	}
}

void GrantExpiry::mark_used(const std::vector<Contact> &closed, std::int64_t now_s, const Pause &pause)
{
	const auto mark = [&](Host &, HostAddress &entry, bool was_used) {
		if (was_used)
			entry.used_s = now_s;
	};
	if (!closed.empty())
		for_each_use(closed, mark, pause);
}

void GrantExpiry::hold(const std::vector<Contact> &contacts, std::int64_t now_s, const Pause &pause)
{
	const auto extend = [&](Host &host, HostAddress &entry, bool is_in_use) {
		entry.is_in_use = is_in_use;
		if (!is_in_use)
			return;
		entry.used_s = now_s;
		host.last_use = table_.use_count;
		entry.until_s = std::max<Second>(entry.until_s, now_s + options_.idle_s);
		table_.report(host, entry, true);
	};
	for_each_use(contacts, extend, pause);
}

void GrantExpiry::expire(Host &host, std::size_t index)
{
	if (host.membership->opens)
		refresher_.on_expired(table_.grant_of(host, host.addresses()[index]));
	table_.remove(host, index);
}

void GrantExpiry::sweep(const std::vector<Contact> &contacts, std::int64_t now_s, const Pause &pause)
{
	hold(contacts, now_s, pause);
	// The refresh must be answered before the next sweep.
	const std::int64_t refresh_end_s = now_s + 2 * std::int64_t{options_.sweep_period_s};
	const auto sweep_host = [&](Host &host) {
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
	};
	table_.for_each(sweep_host, pause);
}

} // namespace neuwerk::names
