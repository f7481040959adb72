// Collects the warnings of the compiler and of the hostname rules.
#include "controller/policy/policy_checks.h"

#include "base/address.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/dns/review.h"
#include "policy/model/gateway_traits.h"
#include "policy/grant_sets.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

std::vector<policy::Warning> expired_rules(const model::Policy &policy,
					   const policy::CompiledPolicy &compiled)
{
	std::vector<policy::Warning> warnings;
	for (std::size_t g = 0; compiled.resolved() && g < policy.source_groups.size(); g++)
		for (std::size_t r = 0; r < policy.source_groups[g].rules.size(); r++)
			if (const model::Rule &rule = policy.source_groups[g].rules[r];
			    rule.expires_s != model::disabled_s &&
			    rule.expires_s <= compiled.resolved()->from_s)
				warnings.push_back(
					{text("source_groups[", g, "].rules[", r, "].expires"),
					 text("the rule expired at ", format_time_s(rule.expires_s),
					      " and matches nothing")});
	return warnings;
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
		return has_ipv4 && translates ? "this node translates IPv4, so only a rule with forward_to "
						"opens an IPv4 port"
					      : "";
	}
	if (!translates)
		return "a port forward needs a SNAT address, and this node has dataplane.snat: none";
	const auto is_listed = [&](const Address &address) {
		return std::ranges::any_of(rule.destinations,
					   [&](const Network &each) { return each.contains(address); });
	};
	if (config.snat_mode == NW_SNAT_STATIC && !rule.destinations.empty() &&
	    std::ranges::none_of(configured_external_addresses(config), is_listed))
		return "`to` contains no SNAT address of this node";
	for (const dataplane::HostService &service : config.host_services)
		if (is_host_service(rule, service))
			return text("port ", service.port,
				    " is in dataplane.host_services, which takes precedence");
	return target_obstacle(rule.target->address, facts);
}

std::vector<policy::Warning> inbound_obstacles(const model::Policy &policy, const DataplaneConfig &config,
					       const Facts &facts)
{
	std::vector<policy::Warning> warnings;
	for (std::size_t i = 0; !config.ports.empty() && i < policy.inbound.size(); i++)
		if (std::string obstacle = inbound_obstacle(policy.inbound[i], config, facts);
		    !obstacle.empty())
			warnings.push_back({text("inbound[", i, ']'), std::move(obstacle)});
	return warnings;
}

} // namespace

bool needs_hosts_level(const model::Rule &rule)
{
	return !rule.match.hosts.empty() || !rule.match.more_protocols.empty();
}

bool needs_hosts_level(const model::Policy &policy)
{
	return policy.asks_packet_order || policy::has_rule(policy, needs_hosts_level) ||
	       std::ranges::any_of(policy.tests,
				   [](const model::PolicyTest &test) { return !test.hostname.empty(); });
}

bool needs_gateway_level(const model::Rule &rule)
{
	return rule.rejects || is_internal(rule) || names_tunnel(rule);
}

bool needs_gateway_level(const model::Policy &policy)
{
	return !policy.inbound.empty() || has_rejects(policy) ||
	       policy::has_rule(policy, needs_gateway_level) ||
	       std::ranges::any_of(policy.tests, [](const model::PolicyTest &test) {
		       return test.expects_reject || test.is_inbound ||
			      model::is_tunnel(test.packet.protocol);
	       });
}

bool needs_list_options_level(const model::Policy &policy)
{
	return std::ranges::any_of(policy.inbound, [&](const model::InboundRule &rule) {
		return rule.denies || std::ranges::any_of(policy.sets, [&](const model::NamedSet &set) {
			       return !set.feeds.empty() && std::ranges::count(rule.source_sets, set.id) != 0;
		       });
	});
}

bool has_disabled_parts(const model::Policy &policy)
{
	constexpr auto is_disabled = [](const auto &rule) { return rule.expires_s == model::disabled_s; };
	return policy::has_rule(policy, is_disabled) || std::ranges::any_of(policy.inbound, is_disabled) ||
	       std::ranges::any_of(policy.source_groups, &model::SourceGroup::is_disabled) ||
	       std::ranges::any_of(policy.sets, &model::NamedSet::is_disabled);
}

std::vector<std::string> texts_of(const std::vector<policy::Warning> &warnings)
{
	std::vector<std::string> texts;
	texts.reserve(warnings.size());
	for (const policy::Warning &warning : warnings)
		texts.push_back(text(warning.path, ": ", warning.what));
	return texts;
}

void add_findings(std::vector<std::string> &warnings, const model::Policy &policy,
		  const policy::CompiledPolicy &compiled, const policy::Compile &compile,
		  const Config &config, const Facts &facts)
{
	const names::NodeFeatures node{!config.dns_upstreams.empty(), config.dataplane.ipv6};
	for (const auto &found :
	     {policy::unreached(policy, compiled), policy::opened_by_audit(policy, compiled, compile),
	      names::review(compiled.effective(policy), node), expired_rules(policy, compiled),
	      policy::gateway_warnings(policy, compiled), inbound_obstacles(policy, config.dataplane, facts)})
		std::ranges::move(texts_of(found), std::back_inserter(warnings));
}

} // namespace neuwerk::daemon
