// Turns inbound rules into a decision diagram. Each rule has one entry for each address family.
#include "policy/gateway/gateway.h"

#include "abi/verdict.h"
#include "base/text.h"
#include "path/packet.h"

#include <endian.h>

#include <algorithm>
#include <bit>

namespace neuwerk::policy {

namespace {

constexpr nw_decision unmatched{
	NW_VERDICT_dropped_no_flow, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0, NW_NO_RULE};

// IPv6 always has its numbers, so that 0.0.0.0/0 never covers an IPv6 address.
Families families_of(std::span<const model::InboundRule> rules)
{
	std::vector<Network> sources, destinations;
	for (const model::InboundRule &rule : rules) {
		std::ranges::copy(rule.sources, std::back_inserter(sources));
		std::ranges::copy(rule.destinations, std::back_inserter(destinations));
	}
	return {Ipv6Ranges(sources), Ipv6Ranges(destinations)};
}

Intervals services_of(const model::InboundRule &rule, bool is_ipv4)
{
	Intervals services;
	for (const std::uint8_t protocol : rule.protocols) {
		const std::uint32_t base = std::uint32_t{protocol} << 16;
		const std::uint32_t echo = base | std::uint32_t{nw_echo_request(protocol)} << 8;
		if (!nw_is_icmp(protocol))
			for (const auto [first, last] : rule.ports)
				services.push_back({base | first, base | last});
		else if (is_ipv4 == (protocol == NW_PROTOCOL_ICMP))
			services.push_back({echo, echo});
	}
	return merged(std::move(services));
}

void add_entry(const model::InboundRule &rule, std::uint32_t index, bool is_ipv4, Entries &out)
{
	const Intervals &family = is_ipv4 ? ipv4_numbers : ipv6_numbers;
	const std::uint32_t kind = rule.target ? NW_INBOUND_FORWARDED : NW_INBOUND_ROUTED;
	const Intervals destinations = rule.destinations.empty()
					       ? (rule.denies ? family : ipv4_numbers)
					       : out.families.destination.intervals_of(rule.destinations);
	std::array<Intervals, NW_FIELD_COUNT> sets{
		intersection(out.families.source.intervals_of(rule.sources), family),
		intersection(destinations, family), services_of(rule, is_ipv4),
		Intervals{{kind, rule.denies ? std::uint32_t{NW_INBOUND_FORWARDED} : kind}}};
	if (std::ranges::any_of(sets, [](const Intervals &set) { return set.empty(); }))
		return;
	Entry entry{.decision = {NW_VERDICT_forwarded_in_xdp, 0, NW_INBOUND_GROUP, index, NW_NO_GROUP, 0,
				 NW_NO_RULE},
		    .group = NW_NO_GROUP};
	if (rule.denies)
		entry.decision.verdict = NW_VERDICT_denied_by_rule;
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++) {
		std::vector<Intervals> &known = out.sets[field];
		entry.set[field] =
			static_cast<std::uint32_t>(std::ranges::find(known, sets[field]) - known.begin());
		if (entry.set[field] == known.size())
			known.push_back(std::move(sets[field]));
	}
	out.entries.push_back(entry);
}

nw_families head_of(const Classifier &diagram)
{
	return std::bit_cast<nw_families>(diagram.nodes[NW_REF_INDEX(diagram.families)]);
}

std::uint32_t with_rule_number(const Classifier &diagram, std::uint32_t reference)
{
	if (NW_REF_FIELD(reference) != NW_FIELD_DECISION)
		return reference;
	const nw_decision &decision = diagram.decisions[NW_REF_INDEX(reference)];
	return NW_REF(NW_FIELD_DECISION,
		      decision.verdict == NW_VERDICT_forwarded_in_xdp ? decision.rule + 1 : 0);
}

} // namespace

Result<Classifier> compile_inbound(std::span<const model::InboundRule> rules, Budget budget)
{
	if (rules.size() > NW_INBOUND_RULE_LIMIT)
		return fail(ErrorKind::resource_exhausted,
			    text("the policy has ", rules.size(), " inbound rules: the limit is ",
				 int{NW_INBOUND_RULE_LIMIT}));
	Entries entries{.families = families_of(rules)};
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		entries.sets[field].push_back({{0, field_max[field]}});
	for (std::uint32_t index = 0; index < rules.size(); index++)
		for (const bool is_ipv4 : {true, false})
			add_entry(rules[index], index, is_ipv4, entries);
	entries.entries.push_back({.decision = unmatched, .group = NW_NO_GROUP});
	Work work;
	auto diagram = diagram_of(std::move(entries), {.nodes = budget.nodes}, work);
	if (!diagram)
		return fail(ErrorKind::resource_exhausted,
			    "the policy does not fit: its inbound rules need " + diagram.error().what,
			    diagram.error().cause);
	return diagram;
}

nw_decision classify_inbound(const Classifier &diagram, const model::Packet &packet, nw_inbound_kind kind)
{
	if (diagram.nodes.empty() || !packet.is_of_one_family() ||
	    (packet.source.is_ipv4() && packet.source.to_ipv4() >= NW_IPV6_FIRST))
		return unmatched;
	Values values = values_of(diagram, packet);
	values[NW_FIELD_SOURCE_PORT] = kind;
	return decision_at(diagram.decisions, classify(diagram, values, {}));
}

std::vector<bool> reached_inbound(const Classifier &diagram, std::size_t rule_count)
{
	std::vector<bool> reached(rule_count);
	for (const nw_decision &decision : decisions_in_use(diagram))
		if (decision.group == NW_INBOUND_GROUP && decision.rule < rule_count)
			reached[decision.rule] = true;
	return reached;
}

nw_forward forward_of(const model::InboundRule &rule)
{
	if (!rule.target)
		return {};
	const int offset = rule.target->port == 0 ? 0 : rule.target->port - rule.ports.front().first;
	return {htobe32(rule.target->address.to_ipv4()), static_cast<std::uint16_t>(offset), 0};
}

void write_inbound_nodes(const Classifier &diagram, std::span<nw_policy_node> nodes)
{
	std::ranges::copy(diagram.nodes, nodes.begin());
	// The IPv6 ranges follow the search nodes, and have no references.
	for (nw_policy_node &node : nodes.first(head_of(diagram).source.first_node))
		for (std::uint32_t &reference : node.ref)
			reference = with_rule_number(diagram, reference);
}

void write_inbound_root(const Classifier &diagram, nw_gateway_policy &gateway)
{
	const nw_families head = head_of(diagram);
	gateway.inbound_root = with_rule_number(diagram, diagram.root);
	gateway.inbound_sources = head.source;
	gateway.inbound_destinations = head.destination;
}

} // namespace neuwerk::policy
