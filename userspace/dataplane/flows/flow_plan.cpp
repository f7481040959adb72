// Fills flow entries for egress, inbound and internal traffic.
#include "dataplane/flows/flow_plan.h"

#include "dataplane/flows/name_decision.h"

#include <algorithm>

namespace neuwerk::dataplane {

nw_flow_line egress_flow(const nw_tuple &tuple, const nw_config &config)
{
	const bool is_routed = config.snat_mode == NW_SNAT_NONE || nw_is_ipv6_address(&tuple.source);
	return {.zone = tuple.zone,
		.protocol = tuple.protocol,
		.inside = tuple.source,
		.remote = tuple.destination,
		.inside_port_be = tuple.source_port_be,
		.remote_port_be = tuple.destination_port_be,
		.external_port_be = tuple.source_port_be,
		.external = is_routed ? NW_NOT_TRANSLATED : __u8{0}};
}

std::optional<std::uint8_t> index_of_external(const nw_config &config, const nw_address &address)
{
	for (std::uint8_t i = 0; i < config.external_count && i < NW_EXTERNAL_LIMIT; i++)
		if (nw_same_address(&config.external[i], &address))
			return i;
	return {};
}

std::optional<nw_flow_line> inbound_flow(const DataplaneMemory &memory, const nw_tuple &tuple,
					 std::uint32_t generation, std::uint32_t rule)
{
	const PolicyScope scope(memory);
	const nw_forward *forward = nw_forward_of(generation, rule + 1);
	if (!forward)
		return {};
	nw_flow_line flow{.zone = static_cast<__u16>(tuple.zone | NW_FLOW_INBOUND),
			  .protocol = tuple.protocol,
			  .inside = tuple.destination,
			  .remote = tuple.source,
			  .inside_port_be = tuple.destination_port_be,
			  .remote_port_be = tuple.source_port_be,
			  .external_port_be = tuple.destination_port_be,
			  .external = NW_NOT_TRANSLATED};
	if (!forward->address_be)
		return flow;
	const auto external = index_of_external(*memory.config, tuple.destination);
	if (!external)
		return {};
	flow.external = *external;
	flow.inside = nw_mapped_ipv4(forward->address_be);
	flow.inside_port_be =
		NW_BE16(static_cast<__u16>(NW_HOST16(tuple.destination_port_be) + forward->port_offset));
	return flow;
}

bool is_internal(const DataplaneMemory &memory, std::uint32_t generation, const nw_address &destination)
{
	const PolicyScope scope(memory);
	const nw_gateway_policy *gateway = nw_gateway_of(generation, 0);
	if (!gateway)
		return false;
	const std::span networks(gateway->internal,
				 std::min<std::size_t>(gateway->internal_count, NW_INTERNAL_NETWORK_LIMIT));
	return std::ranges::any_of(networks, [&](const nw_network &network) {
		__u32 difference = 0;
		for (int i = 0; i < 4; i++)
			difference |= (destination.word_be[i] ^ network.address.word_be[i]) &
				      network.mask.word_be[i];
		return difference == 0 &&
		       nw_is_ipv6_address(&destination) == nw_is_ipv6_address(&network.address);
	});
}

std::optional<FlowRule> forward_of(const DataplaneMemory &memory, const nw_tuple &tuple)
{
	const PolicyScope scope(memory);
	const std::uint32_t generation = nw_load(&memory.active->generation);
	const __u32 rule = nw_find_inbound_rule(&tuple.source, &tuple.destination,
						nw_service_of(tuple.protocol, tuple.destination_port_be),
						NW_INBOUND_FORWARDED, generation);
	return rule ? std::optional(FlowRule{generation, rule - 1, NW_INBOUND_GROUP}) : std::nullopt;
}

std::optional<FlowRule> rule_of(const DataplaneMemory &memory, const nw_flow_line &flow)
{
	const PolicyScope scope(memory);
	if (flow.zone & NW_FLOW_INBOUND) {
		const std::uint32_t generation = nw_load(&memory.active->generation);
		const __u32 rule = nw_rule_of_inbound_flow(memory.config, &flow, &flow.remote, generation);
		return rule ? FlowRule{generation, rule - 1, NW_INBOUND_GROUP}
			    : FlowRule{generation, NW_NO_RULE, NW_NO_GROUP};
	}
	const nw_tuple tuple = nw_outbound_tuple(&flow);
	if (flow.zone & NW_FLOW_HAIRPIN)
		if (const auto forward = forward_of(memory, tuple))
			return forward;
	nw_passage passage{.config = memory.config, .decision = NW_NO_DECISION};
	(void)nw_evaluate_policy(&passage, &tuple, nw_echo_request(tuple.protocol), 0);
	const nw_decision *decision = nw_decision_of(memory.config, passage.generation, passage.decision);
	if (nw_is_name_denial(decision) && flow.kind & NW_LINE_BY_NAME && !(flow.seen & NW_SEEN_DENIED))
		decision = decision_for(flow, {NameKind::unlisted}, passage);
	else if (!decision && flow.kind & NW_LINE_CHECKS_HOST && !(flow.kind & NW_LINE_INSPECTED))
		decision = decision_for(flow, {.kind = NameKind::unlisted, .is_not_tls = true}, passage);
	return decision ? std::optional(FlowRule{passage.generation, decision->rule, decision->group})
			: std::nullopt;
}

} // namespace neuwerk::dataplane
