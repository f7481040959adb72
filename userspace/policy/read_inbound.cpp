// Reads port forwards and routed inbound rules, and refuses those that no packet could match.
#include "policy/read.h"

#include "abi/gateway.h"
#include "base/address.h"
#include "base/text.h"
#include "path/packet.h"

#include <algorithm>
#include <set>

namespace neuwerk::policy {

namespace {

constexpr std::string_view inbound_code = "E_INBOUND";

bool has_family(const std::vector<Network> &networks, bool is_ipv4)
{
	return std::ranges::any_of(networks,
				   [&](const Network &each) { return each.address.is_ipv4() == is_ipv4; });
}

void read_inbound_addresses(Reading &reading, Object &object, model::InboundRule &rule)
{
	object.each("from", [&](const Node &item, const Path &path) {
		const std::string_view word = trimmed(as_text(reading, item, path));
		if (lower(word) == "any")
			rule.sources.insert(rule.sources.end(), {Network(), {Address(Address::Bytes{}), 0}});
		else
			read_prefix(reading, word, path, rule.sources);
	});
	rule.source_sets = read_set_ids(reading, object, "from_sets");
	if (rule.sources.empty() && rule.source_sets.empty())
		reading.fail(inbound_code, object.path("from"),
			     "list the networks that may connect, or write [any] for every address");
	read_prefixes(reading, object, "to", rule.destinations);
	if (rule.destinations.empty() && object.find("to"))
		reading.fail("E_EMPTY", object.path("to"),
			     "the list is empty: list an address, or omit the key");
}

void read_inbound_services(Reading &reading, Object &object, model::InboundRule &rule)
{
	model::Match match;
	if (rule.denies && !object.find("proto")) {
		match.protocol = NW_PROTOCOL_TCP;
		match.more_protocols = {NW_PROTOCOL_UDP};
		if (!object.find("ports"))
			match.more_protocols = {NW_PROTOCOL_UDP, NW_PROTOCOL_ICMP, NW_PROTOCOL_ICMPV6};
	} else if (object.find_required("proto")) {
		read_protocols(reading, object, match);
	}
	rule.protocols = match.more_protocols;
	rule.protocols.insert(rule.protocols.begin(), match.protocol.value_or(0));
	bool needs_ports = false;
	for (const std::uint8_t protocol : rule.protocols)
		if (protocol == NW_PROTOCOL_TCP || protocol == NW_PROTOCOL_UDP)
			needs_ports = true;
		else if (rule.target || !nw_is_icmp(protocol))
			reading.fail("E_PROTO", object.path("proto"),
				     rule.target ? "a port forward takes only tcp and udp"
						 : "an inbound rule takes only tcp, udp, icmp and icmpv6");
	rule.ports = read_ports(reading, object, "ports");
	if (rule.denies && needs_ports && !object.find("ports"))
		rule.ports = {{1, UINT16_MAX}};
	if (needs_ports == rule.ports.empty())
		reading.fail("E_PORT", object.path("ports"),
			     needs_ports ? "list the ports to open, or write ['1-65535'] for all"
					 : "ICMP has no ports");
	if (std::ranges::count(rule.ports, 0, &model::PortRange::first) != 0)
		reading.fail("E_PORT", object.path("ports"), "port 0 cannot be opened");
}

void check_forward(Reading &reading, Object &object, const model::InboundRule &rule,
		   std::uint16_t target_port)
{
	if (has_family(rule.destinations, false))
		reading.fail(inbound_code, object.path("to"),
			     "a port forward is IPv4 only: for IPv6, add a rule without forward_to");
	if (rule.source_sets.empty() && !has_family(rule.sources, true))
		reading.fail(inbound_code, object.path("from"), "a port forward needs an IPv4 source");
	if (target_port == 0)
		return;
	if (rule.ports.size() != 1)
		reading.fail(
			inbound_code, object.path("forward_to"),
			"with a target port, ports must be one port or one range: write a rule for each");
	else if (target_port + rule.ports[0].last - rule.ports[0].first > UINT16_MAX)
		reading.fail(inbound_code, object.path("forward_to"),
			     "the range of target ports would end above 65535");
}

void check_routed(Reading &reading, Object &object, const model::InboundRule &rule)
{
	const auto covers = [&](bool is_ipv4) {
		return has_family(rule.destinations, is_ipv4) &&
		       (has_family(rule.sources, is_ipv4) || !rule.source_sets.empty());
	};
	if (rule.destinations.empty())
		reading.fail(inbound_code, object.path("to"),
			     "list the inside hosts, or set forward_to for a port forward");
	if (!covers(true) && !covers(false))
		reading.fail(inbound_code, object.path("from"),
			     "from and to have no address family in common");
	for (const std::uint8_t protocol : rule.protocols)
		if (nw_is_icmp(protocol) && !covers(protocol == NW_PROTOCOL_ICMP))
			reading.fail("E_PROTO", object.path("proto"),
				     "icmp needs IPv4 addresses, and icmpv6 needs IPv6 addresses");
}

model::InboundRule read_inbound_rule(Reading &reading, const Node &node, const Path &path)
{
	Object object(reading, node, path, Kind::inbound);
	model::InboundRule rule{std::string(object.required_text("id"))};
	if (trimmed(rule.id).empty())
		reading.fail("E_RULE_ID", object.path("id"), "blank: an inbound rule needs a name");
	(void)object.optional_text("description");
	rule.target = read_target(reading, object);
	const std::string action = lower(object.optional_text("action").value_or("allow"));
	rule.denies = action == "deny";
	if (!rule.denies && action != "allow")
		reading.fail("E_ACTION", object.path("action"),
			     text(quoted(action), " is not allow or deny"));
	if (rule.denies && rule.target)
		reading.fail(inbound_code, object.path("forward_to"), "a deny rule forwards nothing");
	rule.expires_s = read_expiry(reading, object);
	if (read_disabled(reading, object))
		rule.expires_s = model::disabled_s;
	read_inbound_addresses(reading, object, rule);
	read_inbound_services(reading, object, rule);
	if (rule.target)
		check_forward(reading, object, rule, rule.target->port);
	else if (!rule.denies)
		check_routed(reading, object, rule);
	return rule;
}

} // namespace

std::optional<Endpoint> read_target(Reading &reading, Object &object)
{
	const auto written = object.optional_text("forward_to");
	if (!written)
		return std::nullopt;
	const std::string_view word = trimmed(*written);
	const std::size_t colon = word.find(':');
	const bool has_port = colon != std::string_view::npos;
	const auto address = parse_ipv4(word.substr(0, colon));
	const std::uint64_t port =
		has_port ? parse_number(word.substr(colon + 1), UINT16_MAX).value_or(0) : 0;
	const std::uint32_t first_octet = address.value_or(Address()).to_ipv4() >> 24;
	std::string_view problem;
	if (!address)
		problem = " is not an IPv4 address with an optional port; an IPv6 host needs `to` and no "
			  "forward_to";
	else if (has_port && port == 0)
		problem = " needs one port from 1 to 65535; for a range, give its first port";
	else if (first_octet == 0 || first_octet >= 224 || address->is_loopback())
		problem = " cannot be the address of an inside host";
	if (!problem.empty())
		reading.fail(inbound_code, object.path("forward_to"), text(quoted(word), problem));
	return Endpoint{address.value_or(Address()), static_cast<std::uint16_t>(port)};
}

void read_inbound(Reading &reading, Object &document, model::Policy &policy)
{
	if (!document.find("inbound"))
		return;
	std::set<std::string> ids;
	document.each("inbound", [&](const Node &item, const Path &at) {
		const std::string &id = policy.inbound.emplace_back(read_inbound_rule(reading, item, at)).id;
		if (!ids.insert(id).second)
			reading.fail("E_RULE_ID", {at, "id"},
				     text(quoted(id), " is the name of an earlier inbound rule"));
		if (ids.size() > NW_INBOUND_RULE_LIMIT)
			reading.fail(inbound_code, at,
				     text("more than ", int{NW_INBOUND_RULE_LIMIT}, " inbound rules"));
	});
	if (!ids.empty() && std::ranges::count(policy.source_groups, std::string(model::inbound_group_id),
					       &model::SourceGroup::id) != 0)
		reading.fail("E_GROUP_ID", document.path("inbound"),
			     "reports use 'inbound' as the group of these rules: rename the source group "
			     "'inbound'");
}

} // namespace neuwerk::policy
