// Finds inbound rules, internal rules, protocols and tests that cannot do what they say.
#include "policy/review.h"

#include "base/address.h"
#include "base/networks.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "path/packet.h"
#include "policy/compile.h"
#include "policy/model/rule_traits.h"

namespace neuwerk::policy {

namespace {

void review_protocol(Reading &reading, const Path &object, std::uint8_t protocol)
{
	if (protocol != NW_PROTOCOL_TCP && protocol != NW_PROTOCOL_UDP && !nw_is_icmp(protocol) &&
	    !nw_is_tunnel(protocol))
		reading.warn({object, "proto"},
			     text("protocol ", int{protocol},
				  " is always dropped: Neuwerk forwards only TCP, UDP, ICMP, ESP and GRE"));
}

constexpr struct {
	std::uint8_t protocol;
	std::uint16_t port;
	const char *name, *remedy;
} helper_protocols[] = {
	{NW_PROTOCOL_UDP, 69, "TFTP",
	 "have the server answer from port 69, as with dnsmasq --tftp-single-port"},
	{NW_PROTOCOL_TCP, 21, "FTP", "use passive mode, and allow the server's passive ports too"},
	{NW_PROTOCOL_TCP, 1720, "H.323", "turn on H.460 traversal, and allow its media ports too"},
	{NW_PROTOCOL_TCP, 1723, "PPTP", "allow proto gre too, which serves one client for each server"},
};

// A longer range of ports does not show which protocol is meant. Without `protocols`, any is allowed.
void review_helpers(Reading &reading, const Path &path, std::span<const model::PortRange> ports,
		    std::span<const std::uint8_t> protocols)
{
	for (const model::PortRange &range : ports)
		for (const auto &[protocol, port, name, remedy] : helper_protocols)
			if (range.last == port && range.first + 1 >= port &&
			    (protocols.empty() || std::ranges::count(protocols, protocol) != 0))
				reading.warn(path, text(name, " (port ", port,
							") needs a protocol helper, which Neuwerk lacks: ",
							remedy));
}

// Rules that expire or use sets may hide others only for a time, so gateway_warnings() reports those.
void refuse_shadowed(Reading &reading, const Path &list, std::vector<model::InboundRule> rules)
{
	for (model::InboundRule &rule : rules)
		if (rule.expires_s != model::never_s || !rule.source_sets.empty())
			rule.sources.clear();
	const auto diagram = compile_inbound(rules, {});
	if (!diagram) // The compiler reports it.
		return;
	const std::vector<bool> reached = reached_inbound(*diagram, rules.size());
	for (std::size_t i = 0; i < rules.size(); i++)
		if (!reached[i] && !rules[i].sources.empty())
			reading.fail("E_INBOUND", {list, i},
				     text("earlier inbound rules match every packet of ", quoted(rules[i].id),
					  ": move it up, or change its ports or addresses"));
}

bool touches(std::span<const Network> networks, const Network &other)
{
	return std::ranges::any_of(networks,
				   [&](const Network &each) { return networks_overlap(each, other); });
}

// A node without data ports has no internal networks, and cannot tell.
bool is_outside(const Gateway &gateway, std::span<const Network> networks)
{
	return !gateway.internal.empty() && !networks.empty() &&
	       std::ranges::none_of(networks,
				    [&](const Network &each) { return touches(gateway.internal, each); });
}

// Empty unless a deny rule misses what its author probably means.
std::string deny_warning(const model::InboundRule &deny, std::span<const model::InboundRule> later)
{
	if (std::ranges::all_of(later, &model::InboundRule::denies))
		return "no allow rule follows, so this rule closes nothing: move it up";
	for (const model::InboundRule &rule : later)
		if (rule.target && !touches(deny.destinations, host_network(ipv4(0))) &&
		    touches(deny.destinations, host_network(rule.target->address)))
			return text("`to` is compared with the public address of ", quoted(rule.id),
				    ", not with its target: omit it");
	return {};
}

void add_inbound_warnings(const model::Policy &policy, const CompiledPolicy &compiled,
			  std::vector<Warning> &out)
{
	const Gateway &gateway = *compiled.tables().gateway;
	const std::vector<bool> reached = reached_inbound(gateway.inbound, policy.inbound.size());
	for (std::size_t i = 0; i < policy.inbound.size(); i++) {
		const model::InboundRule &rule = policy.inbound[i];
		const std::string path = text("inbound[", i, ']');
		if (!is_enabled(rule))
			continue;
		if (compiled.resolved() && rule.expires_s <= compiled.resolved()->from_s)
			out.push_back({path + ".expires",
				       text("the rule expired at ", format_time_s(rule.expires_s),
					    " and matches nothing")});
		else if (!reached[i])
			out.push_back({path, text("no packet reaches rule ", quoted(rule.id),
						  ": its sets have no fitting address, or earlier rules "
						  "match all of its packets")});
		if (rule.denies) {
			if (std::string what = deny_warning(rule, std::span(policy.inbound).subspan(i + 1));
			    !what.empty())
				out.push_back({path, std::move(what)});
			continue;
		}
		const std::vector<Network> hosts =
			rule.target ? std::vector{host_network(rule.target->address)} : rule.destinations;
		if (is_outside(gateway, hosts))
			out.push_back({path + (rule.target ? ".forward_to" : ".to"),
				       text(format_network(hosts.front()),
					    " is in no internal network of this node: the rule works only if "
					    "an inside port has a route to it")});
	}
}

} // namespace

void review_gateway_rule(Reading &reading, const Path &path, const model::Rule &rule)
{
	const model::Match &match = rule.match;
	const bool allows = rule.action == model::Action::allow;
	if (allows) {
		std::vector<std::uint8_t> protocols = match.more_protocols;
		if (match.protocol)
			protocols.insert(protocols.begin(), *match.protocol);
		for (const std::uint8_t protocol : protocols)
			review_protocol(reading, path, protocol);
		review_helpers(reading, {path, "dst_ports"}, match.destination_ports, protocols);
	}
	const auto excludes_zero = [](const std::vector<model::PortRange> &ports) {
		return !ports.empty() && std::ranges::count(ports, 0, &model::PortRange::first) == 0;
	};
	const bool has_port_sets =
		match.sets && (!match.sets->source_ports.empty() || !match.sets->destination_ports.empty());
	if (names_tunnel(rule) &&
	    (excludes_zero(match.source_ports) || excludes_zero(match.destination_ports) || has_port_sets))
		reading.warn({path, "proto"}, "ESP and GRE have no ports, so this rule never matches them: "
					      "give them a rule without ports");
	if (names_tunnel(rule) && allows && has_names(match))
		reading.warn({path, "proto"},
			     "a rule with hostnames never allows ESP or GRE: list the peer in dst_ips");
	if ((names_tunnel(rule) || match.is_internal) && !allows && rule.mode == model::Mode::audit)
		reading.warn(path,
			     "internal traffic, ESP and GRE skip a deny in audit mode, without a report");
	if (match.is_asymmetric && !allows)
		reading.warn({path, "asymmetric"}, "this has no effect in a rule that denies: remove it");
}

void review_gateway(Reading &reading, const model::Policy &policy)
{
	const Path top, tests(top, "tests"), inbound(top, "inbound");
	for (std::size_t i = 0; i < policy.inbound.size(); i++)
		if (const model::InboundRule &rule = policy.inbound[i]; !rule.denies)
			review_helpers(reading, {inbound, i}, rule.ports, rule.protocols);
	for (std::size_t i = 0; i < policy.tests.size(); i++)
		if (const model::PolicyTest &test = policy.tests[i];
		    test.expect == model::Action::allow || test.expects_reject)
			review_protocol(reading, {tests, i}, test.packet.protocol);
	if (policy.inbound.size() > 1 && reading.writer() != Writer::record)
		refuse_shadowed(reading, inbound, policy.inbound);
}

std::vector<Warning> gateway_warnings(const model::Policy &policy, const CompiledPolicy &compiled)
{
	const Gateway &gateway = *compiled.tables().gateway;
	std::vector<Warning> warnings;
	add_inbound_warnings(policy, compiled, warnings);
	for (std::size_t g = 0; gateway.has_internal_rules && g < policy.source_groups.size(); g++)
		for (std::size_t r = 0; r < policy.source_groups[g].rules.size(); r++)
			if (const model::Match &match = policy.source_groups[g].rules[r].match;
			    match.is_internal && is_outside(gateway, match.destinations))
				warnings.push_back(
					{text("source_groups[", g, "].rules[", r, "].match.internal"),
					 "none of the listed destinations is in an internal network of this "
					 "node"});
	for (const std::string &name : gateway.nat_groups)
		if (std::ranges::count(policy.source_groups, name, &model::SourceGroup::id) == 0)
			warnings.push_back(
				{"source_groups",
				 text("the configuration gives group ", quoted(name),
				      " its own external addresses, but the policy has no such group")});
	return warnings;
}

} // namespace neuwerk::policy
