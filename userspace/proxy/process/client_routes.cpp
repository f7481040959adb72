// Applies the routing rules to a client's connection, and checks the result against the data ports.
#include "proxy/process/client_routes.h"

#include "base/address.h"
#include "base/text.h"
#include "dataplane/flows/external_address.h"
#include "dataplane/flows/flow_plan.h"
#include "path/exempt.h"
#include "path/line.h"

namespace neuwerk::proxy {

const nw_port *ClientRoutes::port_of(std::uint32_t ifindex) const
{
	const std::span ports(memory_.config->port, memory_.config->port_count);
	const auto port = std::ranges::find(ports, ifindex, &nw_port::ifindex);
	return port != ports.end() && ifindex != 0 ? &*port : nullptr;
}

bool ClientRoutes::is_internal(const Address &server) const
{
	const nw_address address = model::to_abi(server);
	if (!dataplane::is_internal(memory_, nw_load(&memory_.active->generation), address))
		return false;
	const nw_port *port =
		nw_is_exempt(memory_.config, &address) ? port_of(netlink::routed_ifindex(server)) : nullptr;
	return !port || port->side == NW_SIDE_INSIDE;
}

Result<routing::ForwardedRoute> ClientRoutes::route_of(const model::Packet &packet, bool is_parent)
{
	if (is_parent)
		return router_.route_of_host(packet.destination);
	return router_.route({packet.source, packet.destination, 0, NW_PROTOCOL_TCP, packet.source_port,
			      packet.destination_port});
}

Result<Egress> ClientRoutes::egress_of(const model::Packet &packet, bool is_parent)
{
	const auto route = NW_TRY(route_of(packet, is_parent));
	const bool goes_inside = !is_parent && is_internal(packet.destination);
	const nw_port *port = port_of(route.hop.ifindex);
	if (!port || port->side == (goes_inside ? NW_SIDE_OUTSIDE : NW_SIDE_INSIDE)) {
		if (is_parent)
			return Egress();
		return fail(ErrorKind::unavailable,
			    text("no route leads to ", format_address(packet.destination), " through an ",
				 goes_inside ? "inside" : "outside", " port",
				 route.rule ? ": see the routing rule " + netlink::format_rule(*route.rule)
					    : ""));
	}
	Egress egress{.ifindex = port->ifindex, .table_mark = route.table_mark};
	egress.is_untranslated = !is_parent && may_keep_source(packet, *port, goes_inside);
	if (goes_inside || !packet.destination.is_ipv4() || memory_.config->snat_mode == NW_SNAT_NONE)
		return egress;
	return source_of(packet, *port, route.hop).transform([&](const std::optional<Address> &source) {
		egress.source = source;
		return egress;
	});
}

// The replies to the client's address must come back through this node.
bool ClientRoutes::may_keep_source(const model::Packet &packet, const nw_port &port, bool goes_inside) const
{
	if (goes_inside)
		return netlink::routed_ifindex(packet.source) != port.ifindex;
	if (!packet.destination.is_ipv4())
		return !packet.source.is_private() || packet.destination.is_private();
	const nw_address server = model::to_abi(packet.destination);
	return memory_.config->snat_mode == NW_SNAT_NONE || port.is_untranslated ||
	       nw_is_exempt(memory_.config, &server);
}

Result<std::optional<Address>> ClientRoutes::source_of(const model::Packet &packet, const nw_port &uplink,
						       const netlink::NextHop &hop) const
{
	const nw_config &config = *memory_.config;
	if (uplink.is_untranslated)
		return Address(); // The kernel chooses.
	// Pools have only IPv4 members, so the last bytes of an IPv6 address must not select one.
	auto index = dataplane::external_of(memory_,
					    model::to_abi(packet.source.is_ipv4() ? packet.source : ipv4(0)),
					    static_cast<std::uint8_t>(&uplink - config.port));
	if (!index)
		return fail(ErrorKind::unavailable, "no SNAT address is available");
	if (config.externals_by_next_hop >> *index & 1) {
		const auto addresses = NW_TRY(netlink::list_addresses(uplink.ifindex, AF_INET));
		index = dataplane::external_for_next_hop(
			config, *index,
			netlink::masquerade_address(addresses, hop.ipv4_neighbour(packet.destination)));
	}
	return model::from_abi(config.external[*index]);
}

} // namespace neuwerk::proxy
