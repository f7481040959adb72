// Groups neighbour entries by interface and MAC address, and recognises routers by their flag or a route.
#include "features/blocklist/neighbours.h"

#include <algorithm>

namespace neuwerk::daemon {

using netlink::Neighbour;

bool kernel_has_gateway(std::span<const Neighbour> entries)
{
	bool is_found = false;
	const auto check_route = [&](const netlink::Message &route) {
		std::vector<netlink::NextHop> hops = netlink::multipath_of(route);
		hops.push_back(netlink::next_hop_of(route).value_or(netlink::NextHop()));
		for (const netlink::NextHop &hop : hops)
			is_found = is_found ||
				   std::ranges::count(entries, hop.gateway, &Neighbour::address) != 0;
	};
	for (const std::uint8_t family : {AF_INET, AF_INET6})
		if (!netlink::dump_matching(netlink::route_dump(entries[0].ifindex, family), check_route,
					    is_found) ||
		    is_found)
			return true; // In doubt, nothing is offered.
	return false;
}

std::vector<Address> other_addresses(const Address &host, std::span<const Neighbour> table,
				     const HasGateway &has_gateway)
{
	const auto is_resolved = [](const Neighbour &entry) {
		return entry.mac && entry.is_usable() && !(entry.state & NUD_NOARP);
	};
	const auto own = std::ranges::find_if(
		table, [&](const Neighbour &entry) { return entry.address == host && is_resolved(entry); });
	if (own == table.end())
		return {};
	std::vector<Neighbour> entries;
	std::ranges::copy_if(table, std::back_inserter(entries), [&](const Neighbour &entry) {
		return is_resolved(entry) && entry.ifindex == own->ifindex && entry.mac == own->mac;
	});
	if (entries.size() == 1 || entries.size() > neighbour_address_limit_count ||
	    std::ranges::any_of(entries, &Neighbour::is_router) || has_gateway(entries))
		return {};
	std::vector<Address> others;
	for (const Neighbour &entry : entries)
		if (entry.address != host)
			others.push_back(entry.address);
	std::ranges::sort(others);
	return others;
}

} // namespace neuwerk::daemon
