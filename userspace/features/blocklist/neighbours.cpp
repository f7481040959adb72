// Groups neighbour entries by interface and MAC address, and tells hosts from routers.
#include "features/blocklist/neighbours.h"

#include <algorithm>

namespace neuwerk::daemon {

using netlink::Neighbour;

bool is_resolved(const Neighbour &entry)
{
	return entry.mac && entry.is_usable() && !(entry.state & NUD_NOARP);
}

std::optional<LinkHost> host_at(const Address &address, std::span<const Neighbour> table,
				const LinkAccess &links)
{
	const auto has_it = [&](const Neighbour &entry) {
		return entry.address == address && is_resolved(entry);
	};
	if (std::ranges::count_if(table, has_it) != 1) // Several links can have the same link-local address.
		return std::nullopt;
	const Neighbour &own = *std::ranges::find_if(table, has_it);
	return LinkHost{links.name_of(own.ifindex), own.mac.value_or(netlink::Mac()), !address.is_ipv4()};
}

void update_host(LinkHost &host, const Address &blocked, std::span<const Neighbour> table,
		 const LinkAccess &links, const std::function<bool(const Address &)> &is_exempt)
{
	std::vector<Neighbour> entries;
	std::set<Address> found;
	for (const Neighbour &entry : table)
		if (is_resolved(entry) && entry.mac == host.mac &&
		    links.name_of(entry.ifindex) == host.interface)
			found.insert(entries.emplace_back(entry).address);
	for (const Neighbour &entry : table)
		if (is_resolved(entry) && entry.mac != host.mac) {
			host.others.erase(entry.address);
			found.erase(entry.address);
		}
	std::erase_if(found,
		      [&](const Address &each) { return each == blocked || host.others.contains(each); });
	host.uncertain = found;
	if (entries.empty() ||
	    (found.empty() && host.is_confirmed && std::ranges::none_of(entries, &Neighbour::is_router)))
		return;
	host.is_router = std::ranges::any_of(entries, &Neighbour::is_router) ||
			 std::ranges::any_of(entries, is_exempt, &Neighbour::address) ||
			 links.has_gateway(entries);
	if (host.is_router)
		host.uncertain.merge(std::exchange(host.others, {}));
	if (host.is_router || entries.size() > host_address_limit_count)
		return;
	std::erase_if(entries, [&](const Neighbour &entry) {
		return !entry.address.is_ipv4() ||
		       (entry.address == blocked ? host.is_confirmed : !found.contains(entry.address));
	});
	const std::set<Address> claimed = entries.empty() ? std::set<Address>() : links.probe(entries);
	host.is_confirmed |= claimed.contains(blocked);
	for (const Address &address : found)
		if (host.is_confirmed && (!address.is_ipv4() || claimed.contains(address)) &&
		    host.others.size() < host_address_limit_count)
			host.others.insert(host.uncertain.extract(address));
}

} // namespace neuwerk::daemon
