// Mirrors the main routing table into a second one, which only this host's TCP and UDP sockets use.
//
// A route through such an uplink is copied with the floating address as its source. Every other route becomes
// a `throw` route, which continues in the main table. The administrator's routes are never changed.
#include "features/pair/public_source.h"

#include "base/helper/helper.h"
#include "base/netlink/tables.h"

#include <linux/fib_rules.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <map>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t mirror_table = 20056, mirror_rule_priority = 32765;
constexpr std::size_t route_limit_count = 1024;

struct MirroredRoute {
	Address destination;
	std::uint8_t length = 0;
	std::uint32_t metric = 0;
	std::uint32_t interface_index = 0; // 0: throw
	Address gateway = {}, source = {};

	auto operator<=>(const MirroredRoute &) const = default;
};
using MirroredRoutes = std::vector<MirroredRoute>;

Result<MirroredRoutes> read_table(std::uint32_t table)
{
	MirroredRoutes routes;
	bool is_full = false;
	const auto parse = [&](const netlink::Message &message) {
		const auto body = message.body<rtmsg>();
		const auto attributes = message.attributes<rtmsg>();
		if (message.type != RTM_NEWROUTE || (body.rtm_flags & RTNH_F_DEAD) != 0 || is_full)
			return;
		const auto hop = netlink::next_hop_of(message).value_or(netlink::NextHop());
		const auto address = [&](std::uint16_t type) {
			return attributes.find(type) ? netlink::address_of(attributes.payload(type))
						     : Address();
		};
		routes.push_back({address(RTA_DST), body.rtm_dst_len, attributes.u32(RTA_PRIORITY),
				  hop.ifindex, hop.gateway, address(RTA_PREFSRC)});
		is_full = routes.size() == route_limit_count;
	};
	const auto request = netlink::Request(RTM_GETROUTE, NLM_F_DUMP, rtmsg{.rtm_family = AF_INET})
				     .put(RTA_TABLE, table);
	return netlink::dump_matching(request, parse, is_full).transform([&](int) { return routes; });
}

MirroredRoutes mirror_of(const MirroredRoutes &main, const std::map<std::uint32_t, Address> &sources)
{
	MirroredRoutes mirror;
	for (MirroredRoute route : main) {
		const auto source = sources.find(route.interface_index);
		if (source != sources.end() && route.source.is_unspecified() && route.gateway.is_ipv4())
			route.source = source->second;
		else
			route = {route.destination, route.length, route.metric};
		// Of two routes that differ only in their next hop, the kernel uses the first.
		if (mirror.empty() ||
		    std::tie(route.destination, route.length, route.metric) !=
			    std::tie(mirror.back().destination, mirror.back().length, mirror.back().metric))
			mirror.push_back(route);
	}
	return mirror;
}

Result<bool> change_route(std::uint16_t type, const MirroredRoute &route)
{
	const bool is_throw = route.interface_index == 0, has_gateway = !route.gateway.is_unspecified();
	const rtmsg body{.rtm_family = AF_INET,
			 .rtm_dst_len = route.length,
			 .rtm_protocol = RTPROT_STATIC,
			 .rtm_scope = static_cast<std::uint8_t>(is_throw || has_gateway ? RT_SCOPE_UNIVERSE
											: RT_SCOPE_LINK),
			 .rtm_type = static_cast<std::uint8_t>(is_throw ? RTN_THROW : RTN_UNICAST),
			 .rtm_flags = has_gateway ? unsigned{RTNH_F_ONLINK} : 0};
	netlink::Request request(type, type == RTM_NEWROUTE ? NLM_F_CREATE | NLM_F_REPLACE : 0, body);
	request.put(RTA_TABLE, mirror_table).put(RTA_DST, route.destination).put(RTA_PRIORITY, route.metric);
	if (!is_throw)
		request.put(RTA_OIF, route.interface_index).put(RTA_PREFSRC, route.source);
	if (has_gateway)
		request.put(RTA_GATEWAY, route.gateway);
	return netlink::change(request, {ESRCH}, "netlink", "route for this host's own connections");
}

// The port range leaves out the route lookups for forwarded packets, which have no port.
Result<bool> change_rule(bool is_wanted)
{
	const fib_rule_hdr body{.family = AF_INET, .action = FR_ACT_TO_TBL};
	netlink::Request request(is_wanted ? RTM_NEWRULE : RTM_DELRULE,
				 is_wanted ? NLM_F_CREATE | NLM_F_EXCL : 0, body);
	request.put(FRA_PRIORITY, mirror_rule_priority).put(FRA_TABLE, mirror_table).put(FRA_IIFNAME, "lo");
	request.put(FRA_DPORT_RANGE, std::bit_cast<std::uint32_t>(fib_rule_port_range{1, UINT16_MAX - 1}));
	// systemd-networkd removes foreign rules unless they are marked as the kernel's.
	request.put(FRA_PROTOCOL, std::uint8_t{RTPROT_KERNEL});
	return netlink::change(request, {EEXIST, ENOENT}, "netlink", "rule for this host's own connections");
}

Result<> replace_routes(const MirroredRoutes &present, const MirroredRoutes &wanted)
{
	for (const auto &[type, routes, others] :
	     {std::tuple{RTM_DELROUTE, &present, &wanted}, {RTM_NEWROUTE, &wanted, &present}})
		for (const MirroredRoute &route : *routes)
			if (std::ranges::find(*others, route) == others->end())
				NW_TRY(change_route(type, route));
	return {};
}

} // namespace

bool has_unroutable_address(const DataPortState &uplink)
{
	std::vector<PortAddress> own = uplink.addresses;
	std::erase_if(own, [](const PortAddress &each) { return each.length == each.address.bit_count(); });
	return uplink.gateway.is_ipv4() && !uplink.gateway.is_unspecified() && !own.empty() &&
	       std::ranges::all_of(own, [&](const PortAddress &each) {
		       return (each.address.is_private() || each.address.is_link_local()) &&
			      !each.network().contains(uplink.gateway);
	       });
}

Result<> PublicSource::update(const std::vector<FloatingAddress> &floating, const Facts &ports)
{
	std::map<std::uint32_t, Address> sources; // by ifindex
	for (const FloatingAddress &each : floating)
		if (!each.is_inside && each.address.is_ipv4() && each.is_on(ports) &&
		    has_unroutable_address(ports[each.port]))
			sources.emplace(ports[each.port].index, each.address);
	if (sources.empty() && !may_be_installed_)
		return {};
	may_be_installed_ = true;
	if (helper::is_connected())
		return helper::call(helper::RoutePublicSource{!sources.empty()}).transform([&] {
			may_be_installed_ = !sources.empty();
		});
	const auto main = sources.empty() ? MirroredRoutes() : read_table(RT_TABLE_MAIN);
	const auto present = read_table(mirror_table);
	if (!main || !present)
		return std::unexpected(main ? present.error() : main.error());
	NW_TRY(replace_routes(*present, mirror_of(*main, sources)));
	NW_TRY(change_rule(!sources.empty()));
	may_be_installed_ = !sources.empty();
	return {};
}

} // namespace neuwerk::daemon
