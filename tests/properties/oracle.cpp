// The linear oracle: evaluates groups and rules in order, as the specification writes it.
#include "properties/oracle.h"

#include "abi/verdict.h"

namespace neuwerk::properties {

namespace {

using model::Packet;

constexpr std::uint8_t protocol_icmp = 1;
constexpr std::uint8_t protocol_tcp = 6;
constexpr std::uint8_t protocol_udp = 17;
constexpr std::uint8_t protocol_icmpv6 = 58;

bool holds(const Network &prefix, Address address)
{
	const unsigned first = 128 - address.bit_count();
	for (unsigned bit = first; bit < first + prefix.length && bit < 128; bit++)
		if ((prefix.address.bytes()[bit / 8] ^ address.bytes()[bit / 8]) >> (7 - bit % 8) & 1)
			return false;
	return prefix.address.is_ipv4() == address.is_ipv4();
}

bool any_holds(const std::vector<Network> &prefixes, Address address)
{
	for (const Network &prefix : prefixes)
		if (holds(prefix, address))
			return true;
	return false;
}

// An empty list is no constraint.
bool ports_match(const std::vector<model::PortRange> &ranges, std::uint16_t port)
{
	for (const model::PortRange &range : ranges)
		if (port >= range.first && port <= range.last)
			return true;
	return ranges.empty();
}

bool octets_match(const std::vector<std::uint8_t> &octets, std::uint8_t value)
{
	for (const std::uint8_t octet : octets)
		if (octet == value)
			return true;
	return octets.empty();
}

bool matches(const model::Match &match, const Packet &query)
{
	const bool nothing_but_a_hostname = match.dns_hostname && match.destinations.empty() &&
					    !match.protocol && match.source_ports.empty() &&
					    match.destination_ports.empty() && match.icmp_types.empty() &&
					    match.icmp_codes.empty() && !match.tls;
	if (nothing_but_a_hostname)
		return false;
	if (!match.destinations.empty() && !any_holds(match.destinations, query.destination))
		return false;
	if (match.protocol && *match.protocol != query.protocol)
		return false;
	const bool has_ports = query.protocol == protocol_tcp || query.protocol == protocol_udp;
	const bool is_icmp = query.protocol == protocol_icmp || query.protocol == protocol_icmpv6;
	// ICMP: source port = identifier, destination port = 0. Other protocols have neither.
	if (!ports_match(match.source_ports, has_ports || is_icmp ? query.source_port : 0))
		return false;
	if (!ports_match(match.destination_ports, has_ports ? query.destination_port : 0))
		return false;
	if (match.icmp_types.empty() && match.icmp_codes.empty())
		return true;
	return query.protocol == match.protocol.value_or(protocol_icmp) && is_icmp &&
	       octets_match(match.icmp_types, query.icmp_type) &&
	       octets_match(match.icmp_codes, query.icmp_code);
}

bool is_esp_or_gre(std::uint8_t protocol)
{
	return protocol == 47 || protocol == 50;
}

// Whether a rule is evaluated at all for this protocol.
bool applies(const model::Rule &rule, const Packet &query)
{
	if (!is_esp_or_gre(query.protocol))
		return true;
	if (rule.action == model::Action::deny)
		return rule.mode == model::Mode::enforce;
	return rule.match.protocol == query.protocol && !has_names(rule.match);
}

// Lower priority first; equal ones stay in document order. Insertion sort, to owe nothing to the compiler.
template <typename T>
std::vector<std::size_t> ordered(const std::vector<T> &items)
{
	std::vector<std::size_t> order;
	for (std::size_t i = 0; i < items.size(); i++) {
		std::size_t at = order.size();
		while (at > 0 && items[order[at - 1]].priority > items[i].priority)
			at--;
		order.insert(order.begin() + static_cast<std::ptrdiff_t>(at), i);
	}
	return order;
}

nw_decision decision_of(nw_verdict verdict)
{
	nw_decision decision{};
	decision.verdict = static_cast<std::uint8_t>(verdict);
	decision.group = NW_NO_GROUP;
	decision.rule = NW_NO_RULE;
	decision.audit_group = NW_NO_GROUP;
	decision.audit_rule = NW_NO_RULE;
	return decision;
}

nw_decision effective(model::Action action, bool is_audited, nw_verdict deny)
{
	if (action == model::Action::allow)
		return decision_of(NW_VERDICT_forwarded_in_xdp);
	nw_decision decision = decision_of(is_audited ? NW_VERDICT_forwarded_in_xdp : deny);
	decision.flags = NW_DECISION_RAW_DENY;
	return decision;
}

} // namespace

Oracle::Oracle(const model::Policy &policy, const policy::Surroundings &surroundings)
    : policy_(policy), surroundings_(surroundings)
{
	for (const std::size_t group : ordered(policy.source_groups))
		order_.push_back({group, ordered(policy.source_groups[group].rules)});
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules)
			has_tunnels_ |= is_esp_or_gre(rule.match.protocol.value_or(0));
}

bool Oracle::is_internal(Address address) const
{
	return any_holds(surroundings_.internal, address);
}

bool Oracle::is_eligible(Address address) const
{
	for (const model::SourceGroup &group : policy_.source_groups)
		if (any_holds(group.sources.prefixes, address))
			return true;
	return is_internal(address);
}

void Oracle::find_audit_deny(const Packet &query, nw_decision &decision) const
{
	for (const Group &entry : order_) {
		const model::SourceGroup &group = policy_.source_groups[entry.index];
		if (!any_holds(group.sources.prefixes, query.source))
			continue;
		for (const std::size_t index : entry.rules) {
			const model::Rule &rule = group.rules[index];
			if (rule.mode != model::Mode::audit || rule.match.is_internal ||
			    !applies(rule, query) || !matches(rule.match, query))
				continue;
			if (rule.action == model::Action::deny) {
				decision.flags |= NW_DECISION_AUDIT_DENY;
				decision.audit_group = static_cast<std::uint16_t>(entry.index);
				decision.audit_rule = static_cast<std::uint32_t>(index);
			}
			return;
		}
	}
}

// Its rules, then those that have nothing but a strict name, then its other names, then its default.
std::optional<nw_decision> Oracle::judge_in(const Group &entry, const Packet &query,
					    const IsGranted &is_granted) const
{
	const model::SourceGroup &group = policy_.source_groups[entry.index];
	if (!any_holds(group.sources.prefixes, query.source))
		return std::nullopt;
	const auto granted = [&](std::uint32_t rule) { return is_granted && is_granted(entry.index, rule); };
	const auto by = [&](std::uint32_t rule, model::Action action, model::Mode mode, nw_verdict deny) {
		nw_decision decision = effective(action, mode == model::Mode::audit, deny);
		decision.group = static_cast<std::uint16_t>(entry.index);
		decision.rule = rule;
		return decision;
	};
	bool has_names = false;
	for (const bool is_bare : {false, true})
		for (const std::size_t index : entry.rules) {
			const model::Rule &rule = group.rules[index];
			const auto number = static_cast<std::uint32_t>(index);
			has_names |= rule.match.dns_hostname.has_value();
			const bool fits = is_bare ? rule.strict_dns_binding && !selects_packets(rule.match)
						  : matches(rule.match, query);
			const bool only_reports = rule.action == model::Action::deny &&
						  rule.mode == model::Mode::audit &&
						  group.mode == model::Mode::enforce && !rule.allows.in_audit;
			if (fits && !only_reports && !rule.match.is_internal && applies(rule, query) &&
			    (!rule.strict_dns_binding || granted(number)))
				return by(number, rule.action, rule.mode, NW_VERDICT_denied_by_rule);
		}
	const bool is_tunnel = is_esp_or_gre(query.protocol);
	if (has_names && !is_tunnel && granted(NW_GRANT_RULE))
		return by(NW_GRANT_RULE, model::Action::allow, model::Mode::enforce, {});
	if (group.default_action && (!is_tunnel || (group.default_action == model::Action::deny &&
						    group.mode == model::Mode::enforce)))
		return by(NW_NO_RULE, *group.default_action, group.mode, NW_VERDICT_denied_by_group);
	return std::nullopt;
}

nw_decision Oracle::judge(const Packet &query, const IsGranted &is_granted) const
{
	if (is_esp_or_gre(query.protocol) && !has_tunnels_)
		return decision_of(NW_VERDICT_dropped_protocol);
	if (!is_eligible(query.source))
		return decision_of(NW_VERDICT_dropped_external_source);
	if (is_internal(query.destination))
		return judge_internal(query);

	nw_decision decision = effective(policy_.default_policy, false, NW_VERDICT_denied_by_default);
	if (is_esp_or_gre(query.protocol))
		decision = decision_of(NW_VERDICT_dropped_protocol);
	for (const Group &entry : order_)
		if (const auto decided = judge_in(entry, query, is_granted)) {
			decision = *decided;
			break;
		}
	find_audit_deny(query, decision);
	return decision;
}

nw_decision Oracle::judge_internal(const Packet &query) const
{
	for (const Group &entry : order_)
		for (const std::size_t index : entry.rules) {
			const model::SourceGroup &group = policy_.source_groups[entry.index];
			const model::Rule &rule = group.rules[index];
			if (!rule.match.is_internal || !any_holds(group.sources.prefixes, query.source) ||
			    !applies(rule, query) || !matches(rule.match, query) ||
			    (rule.action == model::Action::deny && rule.mode == model::Mode::audit))
				continue;
			nw_decision decision = effective(rule.action, false, NW_VERDICT_denied_by_rule);
			decision.group = static_cast<std::uint16_t>(entry.index);
			decision.rule = static_cast<std::uint32_t>(index);
			return decision;
		}
	return decision_of(NW_VERDICT_dropped_east_west);
}

bool Oracle::rejects(const nw_decision &decision) const
{
	if (decision.verdict == NW_VERDICT_denied_by_rule)
		return policy_.source_groups[decision.group].rules[decision.rule].rejects;
	if (decision.verdict == NW_VERDICT_denied_by_group)
		return policy_.source_groups[decision.group].default_rejects;
	return decision.verdict == NW_VERDICT_denied_by_default && policy_.default_rejects;
}

std::uint32_t Oracle::inbound_rule(const Packet &query, bool is_to_node) const
{
	const bool is_ipv4 = query.source.is_ipv4();
	const bool is_ping = query.protocol == (is_ipv4 ? protocol_icmp : protocol_icmpv6) &&
			     query.icmp_type == (is_ipv4 ? 8 : 128) && query.icmp_code == 0;
	const bool has_ports = query.protocol == protocol_tcp || query.protocol == protocol_udp;
	for (std::uint32_t index = 0; index < policy_.inbound.size(); index++) {
		const model::InboundRule &rule = policy_.inbound[index];
		if (rule.target.has_value() == is_to_node && any_holds(rule.sources, query.source) &&
		    (rule.destinations.empty() ? is_ipv4 : any_holds(rule.destinations, query.destination)) &&
		    octets_match(rule.protocols, query.protocol) &&
		    (has_ports ? ports_match(rule.ports, query.destination_port) : is_ping))
			return index;
	}
	return NW_NO_RULE;
}

} // namespace neuwerk::properties
