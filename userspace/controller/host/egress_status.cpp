// Checks the egress route and its gateway, and keeps the result from flapping.
#include "controller/host/egress_status.h"

#include "base/address.h"
#include "base/text.h"
#include "controller/host/sample_clients.h"
#include "controller/host/uplinks.h"

#include <algorithm>
#include <optional>

namespace neuwerk::daemon {

namespace {

struct Search {
	std::optional<Route> egress;
	ForwardedRoute other = {}; // where packets go instead
};

// Returns the first route of a client that leaves by an uplink, or else the route of the last client.
Result<ForwardedRoute> route_of_clients(const DataplaneConfig &config, const Facts &facts, Routes &routes,
					IpFamily family)
{
	std::vector<routing::Packet> clients = sample_clients(config, facts, family);
	if (clients.empty())
		clients.push_back(
			{.destination = public_address(family), .ifindex = netlink::loopback_ifindex});
	Result<ForwardedRoute> found;
	for (const routing::Packet &client : clients) {
		found = routes.forward(client);
		if (!found || (found->route && may_leave_by(config, facts, found->route->index)))
			break;
	}
	return found;
}

// An appliance may serve some networks behind a gateway and have no default route, or have it elsewhere.
Result<Search> search(const DataplaneConfig &config, const Facts &facts, Routes &routes, IpFamily family)
{
	auto found = NW_TRY(route_of_clients(config, facts, routes, family));
	if (found.route && may_leave_by(config, facts, found.route->index))
		return Search{std::move(found.route)};
	for (const DataPortState &port : facts) {
		if (!may_leave_by(config, facts, port.index) || !found.rule.empty())
			continue;
		const auto gateway = NW_TRY(routes.gateway_on(port.index, false, family));
		if (gateway)
			return Search{Route{port.interface, port.index, *gateway}};
	}
	return Search{{}, std::move(found)};
}

std::string missing_route_fault(const std::string &outside, const ForwardedRoute &other, IpFamily family)
{
	const bool is_ipv6 = family == IpFamily::ipv6;
	const char *label = is_ipv6 ? "IPv6 " : "";
	const std::string remedy =
		other.rule.empty() ? "" : text("change the routing rule `", other.rule, '`');
	if (other.route)
		return text("outbound ", label, "traffic is routed through ", other.route->interface,
			    ", not through ", outside, ": ",
			    remedy.empty() ? text("give the default route on ", outside, " the lowest metric")
					   : remedy,
			    ", or make ", other.route->interface, " an outside port in dataplane.ports");
	if (other.is_refused || !remedy.empty())
		return text("the host's routing drops outbound ", label, "traffic: ",
			    remedy.empty() ? "see `ip rule` and `ip route show table all`" : remedy);
	return text("no ", label, "default route on ", outside, is_ipv6 ? ": ip -6" : ": ip",
		    " route add default via GATEWAY dev ", outside);
}

Result<EgressStatus> check_family(const DataplaneConfig &config, const Facts &facts, Routes &routes,
				  GatewayWatch &watch, Instant now, IpFamily family)
{
	const auto found = NW_TRY(search(config, facts, routes, family));
	watch.stop_probing(family);
	if (family == IpFamily::ipv6 && found.egress)
		watch.note_ipv6_route();
	const DataPortState *port = found.egress ? port_of(facts, found.egress->index) : nullptr;
	if (const std::string fault = link_fault(port ? *port : outside_port_state(config, facts));
	    !fault.empty())
		return EgressStatus{"nothing leaves: " + fault, {}};
	if (!found.egress)
		return EgressStatus{missing_route_fault(outside_port(config).interface, found.other, family),
				    {}};
	const Route &egress = *found.egress;
	const std::string by = text(family == IpFamily::ipv6 ? "IPv6 by " : "by ", egress.interface);
	if (family == IpFamily::ipv4 && port && !config.uplinks.empty() &&
	    default_pool(config, facts, *port).empty() && !is_untranslated(config, *port))
		return EgressStatus{text("nothing leaves: interface ", egress.interface,
					 " has the route, but no SNAT address"),
				    {}};
	if (egress.gateway.is_unspecified() || (port && !port->has_neighbours))
		return EgressStatus{{}, by};

	const auto state = NW_TRY(routes.neighbour(egress.index, egress.gateway));
	if (state == NeighbourState::unknown || state == NeighbourState::failed)
		routes.keep_resolved(egress.index, egress.gateway);
	const std::string gateway = format_address(egress.gateway);
	if (watch.is_silent(egress, state, now, family))
		return EgressStatus{text("gateway ", gateway, " does not answer ",
					 resolution_protocol(egress.gateway), " on ", egress.interface,
					 ": check that the gateway is up and on this network"),
				    {}};
	return EgressStatus{{}, text(by, " to gateway ", gateway)};
}

} // namespace

bool GatewayWatch::is_silent(const Route &egress, NeighbourState state, Instant now, IpFamily family)
{
	const std::scoped_lock lock(mutex_);
	Watched &watched = watched_[static_cast<std::size_t>(family)];
	if (egress != watched.egress)
		watched = {.egress = egress, .answered = now};
	watched.is_probed = true;
	record(watched, state, now);
	return watched.is_silent;
}

void GatewayWatch::record(Watched &watched, NeighbourState state, Instant now)
{
	if (state == NeighbourState::usable) {
		watched.is_silent = false;
		watched.answered = now;
	}
	if (state == NeighbourState::failed ||
	    (state == NeighbourState::resolving && now - watched.answered >= reply_timeout))
		watched.is_silent = true;
}

void GatewayWatch::probe(Routes &routes, Instant now)
{
	const std::scoped_lock lock(mutex_);
	for (Watched &watched : watched_)
		if (watched.is_probed)
			record(watched,
			       routes.neighbour(watched.egress.index, watched.egress.gateway)
				       .value_or(NeighbourState::unknown),
			       now);
}

void GatewayWatch::stop_probing(IpFamily family)
{
	const std::scoped_lock lock(mutex_);
	watched_[static_cast<std::size_t>(family)].is_probed = false;
}

bool GatewayWatch::was_silent(const Route &egress) const
{
	const std::scoped_lock lock(mutex_);
	return std::ranges::any_of(
		watched_, [&](const Watched &each) { return each.egress == egress && each.is_silent; });
}

const char *resolution_protocol(const Address &neighbour)
{
	return neighbour.is_ipv4() ? "ARP" : "neighbour discovery";
}

Result<EgressStatus> egress_status(const DataplaneConfig &config, const Facts &facts, Routes &routes,
				   GatewayWatch &watch, Instant now)
{
	if (!config.ipv6)
		return check_family(config, facts, routes, watch, now, IpFamily::ipv4);
	auto ipv6 = check_family(config, facts, routes, watch, now, IpFamily::ipv6);
	if (!ipv6 || is_ipv6_only(config, facts, NW_SIDE_INSIDE))
		return ipv6;
	const bool has_clients = has_ipv6_clients(config, facts);
	if (has_clients && is_ipv6_only(config, facts, NW_SIDE_OUTSIDE)) {
		if (!ipv6->fault.empty())
			return ipv6;
		return EgressStatus{
			{}, ipv6->detail + "; IPv4 is not forwarded: the outside is IPv6-only", true};
	}
	auto ipv4 = check_family(config, facts, routes, watch, now, IpFamily::ipv4);
	if (!ipv4 || !ipv4->fault.empty())
		return ipv4;
	if (ipv6->fault.empty())
		return EgressStatus{{}, text(ipv4->detail, "; ", ipv6->detail)};
	if (has_clients && watch.had_ipv6_route())
		return ipv6;
	return EgressStatus{{}, text(ipv4->detail, "; ", ipv6->fault), true};
}

} // namespace neuwerk::daemon
