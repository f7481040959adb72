// A frame in the poller: the same corridor as in XDP.
#include "dataplane/flows/tracker.h"

#include "dataplane/flows/environment.h"
#include "dataplane/flows/inspection.h"
#include "dataplane/flows/pieces.h"
#include "dataplane/flows/visit.h"

#include "path/options.h"

namespace neuwerk::dataplane {

Tracker::Tracker(const DataplaneMemory &memory, NextHops &next_hops, EventSink &sink, Random random,
		 std::uint64_t now_ns)
    : memory_(memory), next_hops_(next_hops), sink_(sink), random_(std::move(random)),
      table_(memory.lines, *memory.config, random_(), memory.tags), notes_(table_.size(), table_.most_size()),
      ports_(table_, *memory.config, memory.host_rules), wheel_(table_.size(), now_ns, table_.most_size()),
      fragments_(memory.config->hash_seed)
{
	adopt(now_ns);
}

Outcome Tracker::handle(std::span<std::uint8_t> frame, std::uint8_t ingress_port, const nw_handoff *handoff,
			std::uint64_t now_ns)
{
	const nw_config &config = *memory_.config;
	if (ingress_port >= NW_PORT_LIMIT)
		return {NW_VERDICT_dropped_no_policy};
	const Environment environment{&memory_, &sink_, &event_bucket_, now_ns};
	const EnvironmentScope scope(environment);
	Visit visit{.passage = {}, .now_ns = now_ns};
	nw_passage &passage = visit.passage;
	passage.config = &config;
	passage.port = &config.port[ingress_port];
	passage.decision = NW_NO_DECISION;
	nw_verdict parsed = nw_parse({frame.data(), frame.data() + frame.size()}, passage.port->mac,
				     passage.port->zone, &passage.packet);
	if (parsed == NW_VERDICT_dropped_ipv6 && nw_env_ipv6())
		parsed = nw_read_ipv6({frame.data(), frame.data() + frame.size()}, passage.port->mac,
				      &passage.packet);
	if (parsed == NW_UNDECIDED)
		nw_complete_checksum(&passage.packet);
	if (parsed == NW_VERDICT_dropped_ip_options)
		parsed = nw_look_at_options(&passage.packet);
	if (parsed == NW_VERDICT_dropped_fragment)
		parsed = fragments_.complete(passage.packet, now_ns);
	if (parsed != NW_UNDECIDED)
		// XDP gives the kernel its frames; what comes here was not among them when it was judged.
		return {parsed == NW_VERDICT_passed_to_kernel ? NW_VERDICT_dropped_no_flow : parsed};
	passage.flow_hash = nw_flow_hash(&passage.packet.tuple, config.hash_seed);
	if (const auto outcome = carry_error(visit))
		return *outcome;
	Outcome outcome = pass(visit, handoff);
	if (outcome.verdict != NW_VERDICT_forwarded_by_poller)
		outcome.answer = answer_to(visit, outcome.verdict);
	return outcome;
}

Outcome Tracker::pass(Visit &visit, const nw_handoff *handoff)
{
	nw_passage &passage = visit.passage;
	if (!passage.packet.is_ipv6 && may_be_split(*passage.packet.ip))
		passage.packet.ip_bytes = 0; // fits everywhere: see piece_bytes
	nw_flow_line line{}, *shared = nullptr;
	std::uint32_t index = 0;
	switch (nw_find_entry(&passage, &line, &shared, &index)) {
	case NW_READ_stable:
		return follow(visit, line, index);
	case NW_READ_busy: // another worker is at it
		return {NW_VERDICT_dropped_poller_busy};
	default:
		return meet(visit, handoff);
	}
}

// A flow of XDP's, whose packet was on its way here when the line appeared.
Outcome Tracker::follow(Visit &visit, const nw_flow_line &line, std::uint32_t index)
{
	visit.next_hop = line.next_hop;
	if (line.kind & NW_LINE_BY_NAME && line.protocol == NW_PROTOCOL_TCP)
		if (const auto outcome = inspect(visit, line, index))
			return *outcome;
	const nw_verdict verdict = nw_handle_hit(&visit.passage, &line, &memory_.lines[index], index);
	if (verdict != NW_VERDICT_forwarded_in_xdp) {
		end_if_denied(index, visit.now_ns);
		return {verdict};
	}
	// inspect() may just have taken the flow over.
	if ((memory_.lines[index].kind & NW_LINE_ALLOWED) == NW_LINE_BY_NAME)
		if (const nw_verdict refusal = check_server_name(visit, line, index); refusal != NW_UNDECIDED)
			return {refusal};
	if (visit.passage.packet.is_ipv6) // only its sender splits it
		return {NW_VERDICT_forwarded_by_poller, visit.passage.egress_port};
	const std::uint16_t fits_bytes = bytes_towards(line.next_hop);
	const nw_wire_ipv4 &ip = *visit.passage.packet.ip;
	const bool is_whole = NW_HOST16(ip.total_bytes_be) <= fits_bytes;
	if (!is_whole || nw_is_fragment(&ip))
		fragments_.keep_apart(visit.passage.packet);
	return {.verdict = NW_VERDICT_forwarded_by_poller,
		.egress_port = visit.passage.egress_port,
		.piece_bytes = is_whole ? std::uint16_t{0} : fits_bytes};
}

// Nobody else looks at a flow that was judged again here.
void Tracker::end_if_denied(std::uint32_t index, std::uint64_t now_ns)
{
	const auto line = table_.read(index);
	if (line && line->seen & NW_SEEN_DENIED)
		look_at(index, now_ns);
}

// What a next hop carries; 0: nothing now.
std::uint16_t Tracker::bytes_towards(std::uint16_t next_hop) const
{
	nw_next_hop hop{};
	if (next_hop >= memory_.hops.size() ||
	    nw_read_sequenced(&memory_.hops[next_hop], &hop, NW_NEXT_HOP_WORDS) != NW_READ_stable)
		return 0;
	return hop.mtu_bytes;
}

Outcome Tracker::meet(Visit &visit, const nw_handoff *handoff)
{
	nw_passage &passage = visit.passage;
	nw_verdict verdict = NW_UNDECIDED;
	// A handoff does not say which version of the address sets XDP has used.
	visit.sets_version = nw_load(&memory_.active->sets_version);
	if (handoff && visit.sets_version == 0 && proves_itself(visit, *handoff)) {
		passage.generation = handoff->generation;
		passage.decision = handoff->decision;
		passage.asked_port_be =
			NW_BE16(static_cast<__u16>(passage.packet.icmp_type << 8 | passage.packet.icmp_code));
		verdict = nw_own_address(&passage);
		if (verdict == NW_UNDECIDED)
			verdict = nw_may_begin(&passage.packet);
	} else {
		verdict = nw_handle_miss(&passage);
	}
	if (verdict == NW_VERDICT_passed_to_kernel)
		return {NW_VERDICT_dropped_no_flow};
	if (verdict == NW_VERDICT_passed_to_proxy) // It is fragmented or has IP options.
		return {NW_VERDICT_dropped_uninspectable};
	if (verdict == NW_VERDICT_dropped_no_proxy && inspector_ && passage.packet.tcp &&
	    nw_may_begin(&passage.packet) == NW_VERDICT_handed_to_poller)
		inspector_->on_unsteered(passage.packet,
					 static_cast<std::uint8_t>(passage.port - memory_.config->port));
	return verdict == NW_VERDICT_handed_to_poller ? begin(visit) : Outcome{verdict};
}

// XDP's decision counts when it is about this packet, by the policy that is in force, and an allow.
bool Tracker::proves_itself(const Visit &visit, const nw_handoff &handoff) const
{
	if (handoff.magic != NW_HANDOFF_MAGIC || handoff.flow_hash != visit.passage.flow_hash ||
	    visit.passage.port->side == NW_SIDE_OUTSIDE || handoff.generation == 0 ||
	    handoff.generation != nw_load(&memory_.active->generation))
		return false;
	const nw_decision *decision = nw_decision_of(memory_.config, handoff.generation, handoff.decision);
	return decision && decision->verdict == NW_VERDICT_forwarded_in_xdp;
}

// The flow's last event says what the policy in force thinks of it: an adopted flow has no other memory of
// who let it in, and of a flow that a policy ended this is the rule that did.
void Tracker::name_decision(const nw_flow_line &out, nw_event &event)
{
	const Environment environment{&memory_, &sink_, &event_bucket_, event.time_ns};
	const EnvironmentScope scope(environment);
	nw_passage passage{};
	passage.config = memory_.config;
	passage.decision = NW_NO_DECISION;
	const nw_tuple tuple = nw_outbound_tuple(&out);
	(void)nw_evaluate_policy(&passage, &tuple, nw_echo_request(tuple.protocol), 0);
	const nw_decision *decision = nw_decision_of(memory_.config, passage.generation, passage.decision);
	if (!decision)
		return;
	event.generation = passage.generation;
	event.group = decision->group;
	event.rule = decision->rule;
}

} // namespace neuwerk::dataplane
