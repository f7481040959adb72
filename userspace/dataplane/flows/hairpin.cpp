// Evaluates and rewrites the packets of a hairpinned connection.
#include "dataplane/flows/hairpin.h"

#include "dataplane/flows/tracker_context.h"

namespace neuwerk::dataplane {

namespace {

bool allows_hairpin(const nw_config &config, const nw_flow_line &flow, const nw_flow_line &peer,
		    std::uint32_t generation)
{
	if (peer.zone & NW_FLOW_INBOUND)
		return nw_rule_of_inbound_flow(&config, &peer, &flow.inside, generation);
	if (flow.zone & NW_FLOW_INBOUND)
		return nw_rule_of_inbound_flow(&config, &flow, &peer.inside, generation);
	nw_passage passage{.config = &config};
	return is_plainly_allowed(passage, nw_outbound_tuple(&flow)) &&
	       is_plainly_allowed(passage, nw_outbound_tuple(&peer));
}

} // namespace

nw_tuple translated_tuple(const nw_flow_line &flow, const nw_config &config)
{
	nw_tuple tuple = nw_outbound_tuple(&flow);
	tuple.source = nw_external_address(&flow, &config);
	tuple.source_port_be = flow.external_port_be;
	return tuple;
}

std::optional<FlowTable::Found> find_hairpin_peer(const FlowTable &table, const nw_flow_line &flow,
						  const nw_config &config)
{
	const auto peer = table.find(translated_tuple(flow, config));
	return peer && nw_is_inbound(&peer->line) && peer->line.zone & NW_FLOW_HAIRPIN ? peer : std::nullopt;
}

bool is_plainly_allowed(nw_passage &passage, const nw_tuple &tuple)
{
	if (nw_evaluate_policy(&passage, &tuple, 0, 0) != NW_VERDICT_forwarded_in_xdp || passage.inspection)
		return false;
	const nw_decision *decision = nw_decision_of(passage.config, passage.generation, passage.decision);
	return decision && decision->grant_set == 0;
}

nw_verdict evaluate_hairpin(const DataplaneMemory &memory, const nw_flow_line &flow, const nw_flow_line &peer)
{
	if (nw_env_is_blocked(&peer.inside, memory.config->has_blocks))
		return NW_VERDICT_dropped_blocked;
	for (int i = 0; i < NW_WALK_TRIES; i++) {
		const std::uint32_t generation = nw_load(&memory.active->generation);
		const bool is_allowed = allows_hairpin(*memory.config, flow, peer, generation);
		if (generation == nw_load(&memory.active->generation))
			return is_allowed ? NW_UNDECIDED : NW_VERDICT_dropped_flow_denied;
	}
	return NW_VERDICT_dropped_flow_denied;
}

nw_verdict rewrite_hairpin(nw_passage &passage, const FlowTable::Found &flow, const FlowTable::Found &peer)
{
	const nw_verdict verdict =
		nw_handle_hit(&passage, &peer.line, nw_env_flow_line(peer.index), peer.index);
	if (verdict != NW_VERDICT_forwarded_in_xdp)
		return verdict;
	nw_packet &packet = passage.packet;
	const nw_translation to = nw_translation_of(&flow.line, passage.config);
	const __u32 change = nw_translate(&packet, true, to.address_be, to.port_be);
	packet.ip->checksum_be = nw_checksum_after(packet.ip->checksum_be, change);
	nw_stamp(&packet, nw_env_flow_line(flow.index));
	return verdict;
}

} // namespace neuwerk::dataplane
