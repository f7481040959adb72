// Keeps clients from changing the host's routes: kernel settings, and removal of routes that were learned
// before the packet filter (bpf/path/link_control.h) was attached.
#include "base/log.h"
#include "base/text.h"
#include "daemon/host/host.h"
#include "daemon/host/netlink_request.h"
#include "daemon/host/routes.h"

#include <cstring>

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

struct Candidates {
	std::uint32_t interface_index;
	std::vector<RouteHop> hops = {};

	void add(std::uint32_t index, const RouteHop &hop)
	{
		if (index == interface_index && !hop.gateway.is_unspecified() &&
		    hops.size() < removal_limit_count)
			hops.push_back(hop);
	}
};

void add_multipath(Candidates &candidates, RouteHop hop, const nlattr *multipath)
{
	const auto *position = static_cast<const char *>(mnl_attr_get_payload(multipath));
	const char *end = position + mnl_attr_get_payload_len(multipath);
	for (rtnexthop header{}; end - position >= std::ptrdiff_t{sizeof(header)};
	     position += MNL_ALIGN(header.rtnh_len)) {
		std::memcpy(&header, position, sizeof(header));
		if (header.rtnh_len < sizeof(header) || header.rtnh_len > end - position)
			return;
		hop.gateway = {};
		netlink::for_each_attribute(position + sizeof(header), position + header.rtnh_len,
					    [&](const nlattr *attribute) {
						    if (netlink::is_gateway(attribute))
							    hop.gateway = netlink::gateway_in(attribute);
					    });
		candidates.add(static_cast<std::uint32_t>(header.rtnh_ifindex), hop);
	}
}

// The kernel merges routes of equal metric into a multipath route, and reports only the protocol of the
// first. Every hop of such a route is therefore a candidate.
int on_route(const nlmsghdr *message, void *data)
{
	auto &candidates = *static_cast<Candidates *>(data);
	const auto &route = *static_cast<const rtmsg *>(mnl_nlmsg_get_payload(message));
	if (route.rtm_family != AF_INET6)
		return MNL_CB_OK;
	RouteHop hop;
	hop.destination.length = route.rtm_dst_len;
	std::uint32_t index = 0;
	const nlattr *multipath = nullptr;
	netlink::for_each_attribute(message, sizeof(route), [&](const nlattr *attribute) {
		const std::uint16_t type = mnl_attr_get_type(attribute);
		if (type == RTA_DST)
			hop.destination.address = netlink::address_in(attribute);
		else if (type == RTA_GATEWAY)
			hop.gateway = netlink::address_in(attribute);
		else if (type == RTA_OIF)
			index = mnl_attr_get_u32(attribute);
		else if (type == RTA_PRIORITY)
			hop.metric = mnl_attr_get_u32(attribute);
		else if (type == RTA_NH_ID)
			hop.nexthop_id = mnl_attr_get_u32(attribute);
		else if (type == RTA_MULTIPATH)
			multipath = attribute;
	});
	if (multipath && hop.nexthop_id == 0)
		add_multipath(candidates, hop, multipath);
	else if (route.rtm_protocol == RTPROT_RA)
		candidates.add(index, hop);
	return MNL_CB_OK;
}

// Returns 0 or the kernel's error number. ESRCH: the hop is gone, or does not come from an advertisement.
Result<int> remove_if_advertised(std::uint32_t interface_index, const RouteHop &hop)
{
	netlink::Request request(RTM_DELROUTE, NLM_F_ACK);
	auto &body = request.body<rtmsg>();
	body.rtm_family = AF_INET6;
	body.rtm_table = RT_TABLE_MAIN;
	body.rtm_protocol = RTPROT_RA;
	body.rtm_dst_len = hop.destination.length;
	request.put(RTA_DST, hop.destination.address);
	mnl_attr_put_u32(request.header(), RTA_PRIORITY, hop.metric);
	if (hop.nexthop_id != 0) {
		mnl_attr_put_u32(request.header(), RTA_NH_ID, hop.nexthop_id);
	} else {
		mnl_attr_put_u32(request.header(), RTA_OIF, interface_index);
		request.put(RTA_GATEWAY, hop.gateway);
	}
	return netlink::ask(request, nullptr, nullptr);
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
			return tl::unexpected(changed.error());
	}
	return {};
}

bool has_advertised_default_route(const PortFacts &port)
{
	netlink::Request request(RTM_GETROUTE, NLM_F_ACK);
	auto &body = request.body<rtmsg>();
	body.rtm_family = AF_INET6;
	body.rtm_dst_len = 128;
	request.put(RTA_DST, internet_address(IpFamily::ipv6));
	mnl_attr_put_u32(request.header(), RTA_OIF, port.index);
	Candidates candidates{port.index};
	(void)netlink::ask(request, on_route, &candidates); // the kernel reports no route as an error
	return !candidates.hops.empty();
}

Result<> remove_advertised_routes(const PortFacts &port)
{
	netlink::Request request(RTM_GETROUTE, NLM_F_DUMP);
	auto &body = request.body<rtmsg>();
	body.rtm_family = AF_INET6;
	body.rtm_table = RT_TABLE_MAIN;
	mnl_attr_put_u32(request.header(), RTA_OIF, port.index);
	Candidates candidates{port.index};
	if (const auto listed = netlink::ask(request, on_route, &candidates, true); !listed)
		return tl::unexpected(listed.error());
	for (const RouteHop &hop : candidates.hops) {
		const auto error = remove_if_advertised(port.index, hop);
		if (!error)
			return tl::unexpected(error.error());
		const std::string route =
			text(format_address(hop.destination.address), '/', int{hop.destination.length},
			     " via ", format_address(hop.gateway));
		if (*error == 0)
			log::warning(text("removed the route ", route,
					  ": it came from a router advertisement on the inside port ",
					  port.interface));
		else if (*error != ESRCH)
			return tl::unexpected(system_error("remove route", route, *error));
	}
	return {};
}

} // namespace neuwerk::daemon
