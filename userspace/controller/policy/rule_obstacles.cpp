// Compares rules with the configuration and the kernel's routes.
#include "controller/policy/rule_obstacles.h"

#include "base/address.h"
#include "base/networks.h"
#include "base/text.h"
#include "controller/host/uplinks.h"
#include "policy/model/rule_traits.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

bool may_come_from(const model::InboundRule &rule, std::span<const Network> networks)
{
	return !networks.empty() &&
	       (!rule.source_sets.empty() ||
		std::ranges::find_first_of(networks, rule.sources, networks_overlap) != networks.end());
}

bool is_host_service(const model::InboundRule &rule, const dataplane::HostService &service)
{
	return !service.is_remote && service.side != NW_SIDE_INSIDE &&
	       std::ranges::count(rule.protocols, service.protocol) != 0 &&
	       std::ranges::any_of(rule.ports, [&](const model::PortRange &ports) {
		       return ports.first <= service.port && service.port <= ports.last;
	       });
}

std::string target_obstacle(const Address &target, const Facts &facts)
{
	for (const DataPortState &port : facts)
		for (const PortAddress &own : port.addresses) {
			if (own.address == target)
				return "forward_to is an address of this node: use dataplane.host_services "
				       "instead";
			if (own.length < 31 && target == ipv4(own.address.to_ipv4() | ~0U >> own.length))
				return "forward_to is the broadcast address of " +
				       format_network(own.network());
		}
	return {};
}

// Empty if the configuration lets the rule work.
std::string inbound_obstacle(const model::InboundRule &rule, const DataplaneConfig &config,
			     const Facts &facts)
{
	if (rule.denies)
		return {};
	const bool translates = config.snat_mode != NW_SNAT_NONE;
	if (!rule.target) {
		if (!config.ipv6 && !are_ipv4(rule.destinations))
			return "IPv6 is not forwarded by this node: dataplane.ipv6 is off";
		const bool has_ipv4 =
			std::ranges::any_of(rule.destinations, &Address::is_ipv4, &Network::address);
		return has_ipv4 && translates && !may_come_from(rule, config.nat.exempt)
			       ? "this node translates IPv4, so only a rule with forward_to "
				 "opens an IPv4 port"
			       : "";
	}
	if (!translates)
		return "a port forward needs a SNAT address, and this node has dataplane.snat: none";
	const auto is_listed = [&](const Address &address) {
		return std::ranges::any_of(rule.destinations,
					   [&](const Network &each) { return each.contains(address); });
	};
	if (config.snat_mode == NW_SNAT_STATIC &&
	    std::ranges::none_of(default_pool(config, facts), is_listed) && !rule.destinations.empty() &&
	    std::ranges::none_of(configured_external_addresses(config), is_listed))
		return "`to` contains no SNAT address of this node";
	for (const dataplane::HostService &service : config.host_services)
		if (is_host_service(rule, service))
			return text("port ", service.port,
				    " is in dataplane.host_services, which takes precedence");
	return target_obstacle(rule.target->address, facts);
}

class RouteCheck {
public:
	RouteCheck(const DataplaneConfig &config, const Facts &facts, Routes *routes)
	    : config_(config), facts_(facts), routes_(routes)
	{
	}

	std::string of_rule(const model::Match &match)
	{
		for (const Network &network : match.destinations) {
			const auto [side, route] = look_up(network);
			if (side == NW_SIDE_UNUSED)
				return route + ", which is not a data port: add it to dataplane.ports";
			if (side == NW_SIDE_INSIDE && !match.is_internal)
				return route + ", an inside port: set match.internal, and list the network "
					       "in policy.internal_cidr";
			if (side == NW_SIDE_OUTSIDE && match.is_internal &&
			    !is_exempt(config_, network.address))
				return route + ", an outside port: route it through an inside port, or " +
				       (network.address.is_ipv4() ? "list it in dataplane.nat.exempt"
								  : "remove it from policy.internal_cidr");
		}
		return {};
	}

	std::string of_target(const Address &target)
	{
		const auto [side, route] = look_up(host_network(target));
		return side & NW_SIDE_INSIDE
			       ? ""
			       : route + ", which is not an inside port: add a route through one";
	}

private:
	// Returns NW_SIDE_BOTH if one route does not tell.
	std::pair<nw_side, std::string> look_up(const Network &network)
	{
		if (!routes_ || lookups_left_ == 0 || encloses_port(network))
			return {NW_SIDE_BOTH, ""};
		lookups_left_--;
		const auto route = routes_->to(network.address).value_or(std::nullopt);
		if (!route)
			return {NW_SIDE_BOTH, ""};
		std::string words =
			text("the route to ", format_address(network.address), " uses ", route->interface);
		if (const auto port = std::ranges::find(config_.ports, route->interface,
							&dataplane::PortSpec::interface);
		    port != config_.ports.end())
			return {port->side, std::move(words)};
		// Readiness reports a default route through another interface.
		const auto usual = routes_->to(internet_address(network.address.is_ipv4() ? IpFamily::ipv4
											  : IpFamily::ipv6))
					   .value_or(std::nullopt);
		return {!usual || usual->index == route->index ? NW_SIDE_BOTH : NW_SIDE_UNUSED,
			std::move(words)};
	}

	[[nodiscard]] bool encloses_port(const Network &network) const
	{
		return std::ranges::any_of(facts_, [&](const DataPortState &port) {
			return std::ranges::any_of(
				network.address.is_ipv4() ? port.addresses : port.ipv6_addresses,
				[&](const PortAddress &own) {
					return network.length < own.length && network.contains(own.address);
				});
		});
	}

	const DataplaneConfig &config_;
	const Facts &facts_;
	Routes *routes_;
	int lookups_left_ = obstacle_lookup_limit_count;
};

} // namespace

std::vector<policy::Warning> rule_obstacles(const model::Policy &policy, const DataplaneConfig &config,
					    const Facts &facts, Routes *routes)
{
	std::vector<policy::Warning> warnings;
	const auto warn = [&](std::string obstacle, const auto &...path) {
		if (!obstacle.empty())
			warnings.push_back({text(path...), std::move(obstacle)});
	};
	const bool has_ports = !config.ports.empty();
	RouteCheck check(config, facts, routes);
	for (std::size_t i = 0; has_ports && i < policy.inbound.size(); i++) {
		const model::InboundRule &rule = policy.inbound[i];
		warn(inbound_obstacle(rule, config, facts), "inbound[", i, ']');
		if (rule.target && is_enabled(rule))
			warn(check.of_target(rule.target->address), "inbound[", i, "].forward_to");
	}
	for (std::size_t g = 0; has_ports && g < policy.source_groups.size(); g++)
		for (std::size_t r = 0; r < policy.source_groups[g].rules.size(); r++)
			if (const model::Rule &rule = policy.source_groups[g].rules[r];
			    rule.action == model::Action::allow && is_enabled(rule))
				warn(check.of_rule(rule.match), "source_groups[", g, "].rules[", r,
				     "].match");
	return warnings;
}

} // namespace neuwerk::daemon
