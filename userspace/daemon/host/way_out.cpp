// The route out of the outside port and its gateway, judged without flapping.
#include "daemon/host/way_out.h"

#include "base/address.h"
#include "base/text.h"

#include <optional>

namespace neuwerk::daemon {

namespace {

// Stands for the internet in questions to the routing table: 192.0.2.1, which RFC 5737 keeps for
// documentation, so that no route leads to it alone.
constexpr Address somewhere = ipv4(0xc0000201);

struct Search {
	std::optional<Route> way;
	std::string winner; // the interface that packets leave by instead; empty: none
};

// An appliance may serve some networks behind a gateway and have no default route, or have it elsewhere.
Result<Search> search(const DataplaneConfig &config, const Facts &facts, Routes &routes)
{
	auto route = routes.to(somewhere);
	if (!route)
		return tl::unexpected(route.error());
	if (*route && may_leave_by(config, facts, (*route)->index))
		return Search{std::move(*route), {}};
	// Documentation addresses may be a black hole, or the network of another interface: then the default
	// route counts as it stands.
	const bool is_unknown = !*route || (*route)->gateway.is_unspecified();
	for (const PortFacts &port : facts) {
		if (!may_leave_by(config, facts, port.index))
			continue;
		const auto gateway = routes.gateway_on(port.index, is_unknown);
		if (!gateway)
			return tl::unexpected(gateway.error());
		if (*gateway)
			return Search{Route{port.interface, port.index, **gateway}, {}};
	}
	return Search{{}, is_unknown ? std::string() : (*route)->interface};
}

std::string fault_without_way(const std::string &outside, const std::string &winner)
{
	if (!winner.empty())
		return text("outbound traffic is routed through ", winner, ", not through ", outside,
			    ": give the default route on ", outside, " the lowest metric");
	return text("no default route on ", outside, ": ip route add default via GATEWAY dev ", outside);
}

} // namespace

bool GatewayWatch::is_silent(const Route &way, NeighbourState state, Instant now)
{
	const std::scoped_lock lock(mutex_);
	if (way != way_ || state == NeighbourState::usable) {
		way_ = way;
		is_silent_ = false;
		answered_ = now;
	}
	if (state == NeighbourState::failed ||
	    (state == NeighbourState::resolving && now - answered_ >= patience))
		is_silent_ = true;
	return is_silent_;
}

bool GatewayWatch::was_silent(const Route &way) const
{
	const std::scoped_lock lock(mutex_);
	return way == way_ && is_silent_;
}

Result<WayOut> way_out(const DataplaneConfig &config, const Facts &facts, Routes &routes, GatewayWatch &watch,
		       Instant now)
{
	const auto found = search(config, facts, routes);
	if (!found)
		return tl::unexpected(found.error());
	const PortFacts *port = found->way ? port_of(facts, found->way->index) : nullptr;
	if (const std::string fault = link_fault(port ? *port : facts_of_outside(config, facts));
	    !fault.empty())
		return WayOut{"nothing leaves: " + fault, {}};
	if (!found->way)
		return WayOut{fault_without_way(outside_port(config).interface, found->winner), {}};
	const Route &way = *found->way;
	if (way.gateway.is_unspecified())
		return WayOut{{}, text("by ", way.interface)};

	const auto state = routes.neighbour(way.index, way.gateway);
	if (!state)
		return tl::unexpected(state.error());
	if (*state == NeighbourState::unknown || *state == NeighbourState::failed)
		routes.keep_resolved(way.index, way.gateway);
	const std::string gateway = format_address(way.gateway);
	if (watch.is_silent(way, *state, now))
		return WayOut{text("gateway ", gateway, " does not answer ARP on ", way.interface,
				   ": check that the gateway is up and on this network"),
			      {}};
	return WayOut{{}, text("by ", way.interface, " to gateway ", gateway)};
}

} // namespace neuwerk::daemon
