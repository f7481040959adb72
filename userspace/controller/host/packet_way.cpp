// Derives the route of an allowed packet from the kernel's tables.
#include "controller/host/packet_way.h"

#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

using Stop = PacketWay::Stop;

nw_side side_of(const Grounds &grounds, const PortFacts &port)
{
	return grounds.config.ports[static_cast<std::size_t>(&port - grounds.facts.data())].side;
}

const PortFacts *port_towards(const Address &address, const Grounds &grounds)
{
	const auto route = grounds.routes.to(address);
	return route && *route ? port_of(grounds.facts, (*route)->index) : nullptr;
}

// Checks the route's gateway, or the destination if there is no gateway.
Result<bool> is_silent(const Route &way, Address destination, const Grounds &grounds)
{
	const auto state =
		grounds.routes.neighbour(way.index, way.gateway.is_unspecified() ? destination : way.gateway);
	if (!state)
		return tl::unexpected(state.error());
	return *state == NeighbourState::failed ||
	       (*state != NeighbourState::usable && grounds.gateways.was_silent(way));
}

Result<std::optional<Stop>> stop_at_egress(const model::Packet &question, const Grounds &grounds,
					   PacketWay &way, nw_side wrong_side = NW_SIDE_INSIDE)
{
	const std::string destination = format_address(question.destination);
	const auto route = grounds.routes.to(question.destination);
	if (!route)
		return tl::unexpected(route.error());
	if (!*route)
		return Stop{NW_VERDICT_dropped_no_next_hop, text("no route to ", destination)};
	const PortFacts *port = port_of(grounds.facts, (*route)->index);
	if (!port)
		return Stop{NW_VERDICT_dropped_no_next_hop,
			    text("the route to ", destination, " leaves by ", (*route)->interface,
				 ", which is not a data port")};
	way.egress = port->interface;
	way.gateway = (*route)->gateway.is_unspecified() ? "" : format_address((*route)->gateway);
	if (side_of(grounds, *port) == wrong_side)
		return wrong_side == NW_SIDE_INSIDE ? Stop{NW_VERDICT_dropped_east_west,
							   text("the route to ", destination,
								" uses the inside port ", port->interface)}
						    : Stop{NW_VERDICT_dropped_wrong_side,
							   text("the route to ", destination,
								" uses the outside port ", port->interface)};
	if (const std::string fault = link_fault(*port); !fault.empty())
		return Stop{NW_VERDICT_dropped_no_next_hop, fault};
	const auto silent = is_silent(**route, question.destination, grounds);
	if (!silent)
		return tl::unexpected(silent.error());
	if (*silent)
		return Stop{NW_VERDICT_dropped_no_next_hop,
			    text(way.gateway.empty() ? destination : "gateway " + way.gateway,
				 " does not answer ",
				 resolution_protocol(way.gateway.empty() ? question.destination
									 : (*route)->gateway),
				 " on ", port->interface)};
	return std::nullopt;
}

} // namespace

std::optional<std::uint32_t> host_ingress(const model::Packet &question, const Grounds &grounds)
{
	const Address &destination = question.destination;
	const bool is_group =
		destination.is_ipv4() ? destination.to_ipv4() >> 24 >= 224 : destination.bytes()[0] == 0xff;
	const bool is_own = std::ranges::any_of(grounds.facts, [&](const PortFacts &port) {
		return std::ranges::count(destination.is_ipv4() ? port.addresses : port.ipv6_addresses,
					  destination, &PortAddress::address) != 0;
	});
	if (!is_group && !is_own)
		return std::nullopt;
	const PortFacts *port = port_towards(question.source, grounds);
	return port ? std::optional(static_cast<std::uint32_t>(port - grounds.facts.data())) : std::nullopt;
}

Result<PacketWay> way_in(const model::Packet &question, const Grounds &grounds)
{
	const auto back = grounds.routes.to(question.source);
	if (!back)
		return tl::unexpected(back.error());
	PacketWay way;
	const PortFacts *port = *back ? port_of(grounds.facts, (*back)->index) : nullptr;
	if (!port || side_of(grounds, *port) == NW_SIDE_OUTSIDE)
		return way;
	way.ingress = port->interface;
	if (!port->has_xdp)
		way.stop = Stop{NW_VERDICT_passed_to_kernel,
				text("no XDP program on ", port->interface,
				     ": its packets go to the kernel, which does not forward them")};
	return way;
}

Result<PacketWay> way_through(const model::Packet &question, const Grounds &grounds, PacketWay way)
{
	auto stop = stop_at_egress(question, grounds, way);
	if (!stop)
		return tl::unexpected(stop.error());
	way.stop = std::move(*stop);
	if (way.stop)
		return way;
	if (way.ingress.empty()) {
		way.stop = Stop{NW_VERDICT_dropped_wrong_side,
				text("no inside port has a route to ", format_address(question.source),
				     ": replies could not be delivered")};
		return way;
	}
	const auto inside = std::ranges::find(grounds.facts, way.ingress, &PortFacts::interface);
	if (const std::string fault = link_fault(*inside); !fault.empty()) {
		way.stop = Stop{NW_VERDICT_dropped_no_next_hop, fault};
		return way;
	}
	if (grounds.config.snat_mode == NW_SNAT_NONE || !question.source.is_ipv4())
		return way;
	const auto settings = settings_of(grounds.config, grounds.facts);
	if (!settings)
		return tl::unexpected(settings.error());
	if (settings->external.empty())
		way.stop = Stop{NW_VERDICT_dropped_no_snat_address,
				text("no SNAT address on ", way.egress, " yet")};
	else
		way.external_address = format_address(settings->external.front());
	return way;
}

std::optional<std::uint32_t> inbound_ingress(const model::Packet &question, const Grounds &grounds)
{
	const PortFacts *in = port_towards(question.source, grounds),
			*out = port_towards(question.destination, grounds);
	if (!in)
		return std::nullopt;
	const bool goes_inside =
		out && side_of(grounds, *in) == NW_SIDE_OUTSIDE && side_of(grounds, *out) != NW_SIDE_OUTSIDE;
	if (!goes_inside &&
	    std::ranges::count(configured_external_addresses(grounds.config), question.destination) == 0)
		return std::nullopt;
	return static_cast<std::uint32_t>(in - grounds.facts.data());
}

Result<PacketWay> way_to_inside(const model::Packet &question, const Grounds &grounds)
{
	PacketWay way;
	auto stop = stop_at_egress(question, grounds, way, NW_SIDE_OUTSIDE);
	if (!stop)
		return tl::unexpected(stop.error());
	way.stop = std::move(*stop);
	if (const PortFacts *in = port_towards(question.source, grounds))
		way.ingress = in->interface;
	else if (!way.stop)
		way.stop = Stop{NW_VERDICT_dropped_no_next_hop,
				text("no data port has a route to ", format_address(question.source),
				     ": replies could not be delivered")};
	return way;
}

} // namespace neuwerk::daemon
