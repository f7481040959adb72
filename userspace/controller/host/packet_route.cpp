// Derives the route of an allowed packet from the kernel's tables.
#include "controller/host/packet_route.h"

#include "abi/geneve.h"
#include "base/address.h"
#include "base/text.h"
#include "controller/host/uplinks.h"

#include <netinet/in.h>

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

using Stop = PacketRoute::Stop;

nw_side side_of(const RoutingContext &routing, const DataPortState &port)
{
	return routing.config.ports[static_cast<std::size_t>(&port - routing.facts.data())].side;
}

const DataPortState *port_towards(const Address &address, const RoutingContext &routing)
{
	const auto route = routing.routes.to(address);
	return route && *route ? port_of(routing.facts, (*route)->index) : nullptr;
}

// Checks the route's gateway, or the destination if there is no gateway.
Result<bool> is_silent(const Route &path, Address destination, const RoutingContext &routing)
{
	const auto state = NW_TRY(routing.routes.neighbour(
		path.index, path.gateway.is_unspecified() ? destination : path.gateway));
	return state == NeighbourState::failed ||
	       (state != NeighbourState::usable && routing.gateways.was_silent(path));
}

// Returns whether a packet is for the GENEVE port of the balancer's subnets, which bpf/geneve.bpf.c drops.
bool is_nested_geneve(const model::Packet &question, const DataplaneConfig &config)
{
	const auto is_target = [&](const dataplane::HostService &service) {
		return service.protocol == IPPROTO_UDP && service.port == NW_GENEVE_PORT &&
		       std::ranges::any_of(service.sources, [&](const Network &source) {
			       return source.contains(question.destination);
		       });
	};
	return question.protocol == IPPROTO_UDP && question.destination_port == NW_GENEVE_PORT &&
	       std::ranges::any_of(config.host_services, is_target);
}

Result<std::optional<Stop>> stop_at_egress(const model::Packet &question, const RoutingContext &routing,
					   PacketRoute &path, nw_side wrong_side = NW_SIDE_INSIDE)
{
	const std::string destination = format_address(question.destination);
	const bool has_ports = question.protocol == IPPROTO_TCP || question.protocol == IPPROTO_UDP;
	const auto found =
		NW_TRY(routing.routes.forward({question.source, question.destination, 0, question.protocol,
					       has_ports ? question.source_port : std::uint16_t{0},
					       has_ports ? question.destination_port : std::uint16_t{0}}));
	const std::optional<Route> &route = found.route;
	const std::string by_rule = found.rule.empty() ? "" : text(" (routing rule ", found.rule, ')');
	if (!route)
		return Stop{NW_VERDICT_dropped_no_next_hop, text("no route to ", destination, by_rule)};
	const DataPortState *port = port_of(routing.facts, route->index);
	if (!port)
		return Stop{NW_VERDICT_dropped_no_next_hop,
			    text("the route to ", destination, " leaves by ", route->interface,
				 ", which is not a data port", by_rule)};
	path.masqueraded = masquerade_address(
		port->addresses,
		netlink::NextHop{route->index, route->gateway}.ipv4_neighbour(question.destination));
	path.egress = port->interface;
	path.gateway = route->gateway.is_unspecified() ? "" : format_address(route->gateway);
	if (side_of(routing, *port) == wrong_side)
		return wrong_side == NW_SIDE_INSIDE
			       ? Stop{NW_VERDICT_dropped_east_west,
				      text("the route to ", destination, " uses the inside port ",
					   port->interface, by_rule)}
			       : Stop{NW_VERDICT_dropped_wrong_side,
				      text("the route to ", destination, " uses the outside port ",
					   port->interface, by_rule)};
	if (port->interface == NW_GENEVE_INTERFACE) {
		path.gateway.clear();
		return Stop{
			NW_VERDICT_dropped_no_next_hop,
			text(destination, " is behind the load balancer, whose tunnel carries only replies")};
	}
	if (const std::string fault = link_fault(*port); !fault.empty())
		return Stop{NW_VERDICT_dropped_no_next_hop, fault};
	const auto silent = NW_TRY(is_silent(*route, question.destination, routing));
	if (silent)
		return Stop{NW_VERDICT_dropped_no_next_hop,
			    text(path.gateway.empty() ? destination : "gateway " + path.gateway,
				 " does not answer ",
				 resolution_protocol(path.gateway.empty() ? question.destination
									  : route->gateway),
				 " on ", port->interface)};
	return std::nullopt;
}

} // namespace

std::optional<std::uint32_t> host_ingress(const model::Packet &question, const RoutingContext &routing)
{
	const Address &destination = question.destination;
	const bool is_group =
		destination.is_ipv4() ? destination.to_ipv4() >> 24 >= 224 : destination.bytes()[0] == 0xff;
	const auto owner = std::ranges::find_if(routing.facts, [&](const DataPortState &port) {
		return port.interface != NW_GENEVE_INTERFACE &&
		       std::ranges::count(destination.is_ipv4() ? port.addresses : port.ipv6_addresses,
					  destination, &PortAddress::address) != 0;
	});
	if (!is_group && owner == routing.facts.end())
		return std::nullopt;
	const DataPortState *port = port_towards(question.source, routing);
	// A cloud network delivers a packet for the node's own address directly, without the balancer.
	if (port && port->interface == NW_GENEVE_INTERFACE && !is_group)
		port = &*owner;
	return port ? std::optional(static_cast<std::uint32_t>(port - routing.facts.data())) : std::nullopt;
}

Result<PacketRoute> find_ingress(const model::Packet &question, const RoutingContext &routing)
{
	const auto back = NW_TRY(routing.routes.to(question.source));
	PacketRoute path;
	const DataPortState *port = back ? port_of(routing.facts, back->index) : nullptr;
	if (!port || side_of(routing, *port) == NW_SIDE_OUTSIDE)
		return path;
	path.ingress = port->interface;
	if (!port->has_xdp)
		path.stop = Stop{NW_VERDICT_passed_to_kernel,
				 text("no XDP program on ", port->interface,
				      ": its packets go to the kernel, which does not forward them")};
	else if (port->interface == NW_GENEVE_INTERFACE && is_nested_geneve(question, routing.config))
		path.stop = Stop{NW_VERDICT_dropped_protocol,
				 "a client of the tunnel must not send GENEVE to the balancer's subnets"};
	return path;
}

Result<PacketRoute> find_egress(const model::Packet &question, const RoutingContext &routing,
				PacketRoute path)
{
	path.stop = NW_TRY(stop_at_egress(question, routing, path));
	if (path.stop)
		return path;
	if (path.ingress.empty()) {
		path.stop = Stop{NW_VERDICT_dropped_wrong_side,
				 text("no inside port has a route to ", format_address(question.source),
				      ": replies could not be delivered")};
		return path;
	}
	const auto inside = std::ranges::find(routing.facts, path.ingress, &DataPortState::interface);
	if (const std::string fault = link_fault(*inside); !fault.empty()) {
		path.stop = Stop{NW_VERDICT_dropped_no_next_hop, fault};
		return path;
	}
	if (routing.config.snat_mode == NW_SNAT_NONE || !question.source.is_ipv4() ||
	    is_exempt(routing.config, question.destination) ||
	    is_untranslated(routing.config,
			    *std::ranges::find(routing.facts, path.egress, &DataPortState::interface)))
		return path;
	const auto settings = NW_TRY(settings_of(routing.config, routing.facts));
	if (settings.external.empty())
		path.stop = Stop{NW_VERDICT_dropped_no_snat_address,
				 text("no SNAT address on ", path.egress, " yet")};
	else
		path.external_address = format_address(settings.external.front());
	return path;
}

std::optional<std::uint32_t> inbound_ingress(const model::Packet &question, const RoutingContext &routing)
{
	const DataPortState *in = port_towards(question.source, routing),
			    *out = port_towards(question.destination, routing);
	if (!in)
		return std::nullopt;
	const bool goes_inside =
		out && side_of(routing, *in) == NW_SIDE_OUTSIDE && side_of(routing, *out) != NW_SIDE_OUTSIDE;
	if (!goes_inside &&
	    std::ranges::count(configured_external_addresses(routing.config), question.destination) == 0)
		return std::nullopt;
	return static_cast<std::uint32_t>(in - routing.facts.data());
}

bool is_exempt_outside(const Address &destination, const RoutingContext &routing)
{
	const DataPortState *port =
		is_exempt(routing.config, destination) ? port_towards(destination, routing) : nullptr;
	return port && side_of(routing, *port) == NW_SIDE_OUTSIDE;
}

Result<PacketRoute> find_inside_egress(const model::Packet &question, const RoutingContext &routing)
{
	PacketRoute path;
	path.stop = NW_TRY(stop_at_egress(question, routing, path, NW_SIDE_OUTSIDE));
	if (const DataPortState *in = port_towards(question.source, routing))
		path.ingress = in->interface;
	else if (!path.stop)
		path.stop = Stop{NW_VERDICT_dropped_no_next_hop,
				 text("no data port has a route to ", format_address(question.source),
				      ": replies could not be delivered")};
	return path;
}

} // namespace neuwerk::daemon
