// Keeps clients from changing the host's routes: kernel settings, and removal of routes that were learned
// before the packet filter (bpf/path/link_control.h) was attached.
#include "base/log.h"
#include "base/text.h"
#include "controller/host/host.h"
#include "controller/host/routes.h"
#include "base/netlink/tables.h"

#include <cerrno>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t removal_limit_count = 1024; // in one call

// One next hop of an IPv6 route in the main table.
struct RouteHop {
	Network destination{Address(Address::Bytes{}), 0};
	std::uint32_t metric = 0;
	std::uint32_t nexthop_id = 0; // 0: the route uses no nexthop object
	Address gateway;
};

// The kernel merges routes of equal metric into a multipath route, and reports only the protocol of the
// first. Every hop of such a route is therefore a candidate.
void add_candidates(const netlink::Message &message, std::uint32_t index, std::vector<RouteHop> &candidates)
{
	const auto route = message.body<rtmsg>();
	const auto attributes = message.attributes<rtmsg>();
	const auto single = netlink::next_hop_of(message);
	if (route.rtm_family != AF_INET6 || !single)
		return;
	RouteHop candidate{.metric = attributes.u32(RTA_PRIORITY), .nexthop_id = attributes.u32(RTA_NH_ID)};
	if (const auto destination = attributes.find(RTA_DST))
		candidate.destination = {netlink::address_of(*destination), route.rtm_dst_len};
	auto hops =
		candidate.nexthop_id == 0 ? netlink::multipath_of(message) : std::vector<netlink::NextHop>();
	if (hops.empty() && route.rtm_protocol == RTPROT_RA)
		hops.push_back(*single);
	for (const netlink::NextHop &hop : hops)
		if (hop.ifindex == index && !hop.gateway.is_unspecified() &&
		    candidates.size() < removal_limit_count)
			candidates.emplace_back(candidate).gateway = hop.gateway;
}

// The kernel answers ESRCH if the hop is gone, or does not come from an advertisement.
netlink::Request removal_of(const RouteHop &hop, std::uint32_t interface_index)
{
	const rtmsg body{.rtm_family = AF_INET6,
			 .rtm_dst_len = hop.destination.length,
			 .rtm_table = RT_TABLE_MAIN,
			 .rtm_protocol = RTPROT_RA};
	netlink::Request request(RTM_DELROUTE, 0, body);
	request.put(RTA_DST, hop.destination.address).put(RTA_PRIORITY, hop.metric);
	if (hop.nexthop_id != 0)
		return request.put(RTA_NH_ID, hop.nexthop_id);
	return request.put(RTA_OIF, interface_index).put(RTA_GATEWAY, hop.gateway);
}

} // namespace

Result<> ignore_client_routers(HostBefore &before, const dataplane::PortSpec &port)
{
	const auto path_of = [&](const char *family, const char *name) {
		return text("/proc/sys/net/", family, "/conf/", port.interface, '/', name);
	};
	const bool has_clients = port.side != NW_SIDE_OUTSIDE;
	const std::pair<std::string, bool> settings[] = {
		{path_of("ipv6", "accept_ra"), port.side == NW_SIDE_INSIDE},
		{path_of("ipv6", "accept_redirects"), has_clients},
		{path_of("ipv4", "accept_redirects"), has_clients},
		// Without forwarding, a port accepts redirects if either its own value or this one is 1.
		{"/proc/sys/net/ipv4/conf/all/accept_redirects", true}};
	for (const auto &[path, is_off] : settings) {
		// The port may have had another side in an earlier configuration.
		const auto changed = is_off ? before.change(path, "0") : before.restore(path);
		if (!changed && changed.error().kind != ErrorKind::not_found)
			return std::unexpected(changed.error());
	}
	return {};
}

bool has_advertised_default_route(const DataPortState &port)
{
	std::vector<RouteHop> hops;
	(void)netlink::ask(netlink::route_lookup(internet_address(IpFamily::ipv6)).put(RTA_OIF, port.index),
			   [&](const netlink::Message &route) { add_candidates(route, port.index, hops); });
	return !hops.empty();
}

Result<> remove_advertised_routes(const DataPortState &port)
{
	std::vector<RouteHop> hops;
	const auto add = [&](const netlink::Message &route) { add_candidates(route, port.index, hops); };
	NW_TRY(netlink::dump_matching(netlink::route_dump(port.index, AF_INET6), add));
	for (const RouteHop &hop : hops) {
		const std::string route =
			text(format_address(hop.destination.address), '/', int{hop.destination.length},
			     " via ", format_address(hop.gateway));
		const auto removed =
			NW_TRY(netlink::change(removal_of(hop, port.index), {ESRCH}, "remove route", route));
		if (removed)
			log::warning(text("removed the route ", route,
					  ": it came from a router advertisement on the inside port ",
					  port.interface));
	}
	return {};
}

} // namespace neuwerk::daemon
