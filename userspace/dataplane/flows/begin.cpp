// How a flow begins: next hops for both directions, an external port, both lines, then the first packet
// follows.
#include "dataplane/flows/flow_event.h"
#include "dataplane/flows/tracker.h"
#include "dataplane/flows/visit.h"

namespace neuwerk::dataplane {

namespace {

// As most flows will have it: with its own port, at the first external address.
nw_flow_line likely_line(const nw_tuple &tuple, const nw_config &config)
{
	nw_flow_line line{};
	line.zone = tuple.zone;
	line.protocol = tuple.protocol;
	line.inside = tuple.source;
	line.remote = tuple.destination;
	line.inside_port_be = line.external_port_be = tuple.source_port_be;
	line.remote_port_be = tuple.destination_port_be;
	line.external =
		config.snat_mode == NW_SNAT_NONE || nw_is_ipv6_address(&tuple.source) ? NW_NOT_TRANSLATED : 0;
	return line;
}

} // namespace

void Tracker::expect(std::span<std::uint8_t> frame, std::uint8_t ingress_port) const
{
	const nw_port &port = memory_.config->port[ingress_port % NW_PORT_LIMIT];
	nw_packet packet;
	if (nw_parse({frame.data(), frame.data() + frame.size()}, port.mac, port.zone, &packet) !=
	    NW_UNDECIDED)
		return;
	const nw_flow_line line = likely_line(packet.tuple, *memory_.config);
	for (const nw_tuple &tuple : {packet.tuple, nw_inbound_tuple(&line, memory_.config)}) {
		const std::uint32_t home = table_.home_of(tuple);
		prefetch(home);
		table_.prefetch(home + 1);
	}
	ports_.prefetch(line);
}

Outcome Tracker::begin(Visit &visit)
{
	nw_passage &passage = visit.passage;
	const nw_tuple &tuple = passage.packet.tuple;
	nw_flow_line line = likely_line(tuple, *memory_.config);
	line.last_seen_ticks = nw_tick_of(visit.now_ns);
	line.judged_generation = passage.generation + visit.sets_version;

	const nw_decision *decision = nw_decision_of(memory_.config, passage.generation, passage.decision);
	const unsigned inspection = inspection_needed(passage, tuple);
	if (inspection & NW_INSPECT_PROXY || (inspection && !inspector_))
		return {NW_VERDICT_dropped_no_proxy};
	if (inspection)
		line.kind = NW_LINE_HELD | NW_LINE_UNREPORTED;
	else if (const nw_verdict denial = plan_name_check(visit, decision, line); denial != NW_UNDECIDED)
		return {denial};

	Route route;
	if (const Outcome failure = choose_route(visit, route); failure.verdict != NW_UNDECIDED)
		return failure;
	if (const nw_verdict failure = choose_external(visit, line); failure != NW_UNDECIDED)
		return {failure};
	const auto pair = publish(line, route, visit.now_ns);
	if (!pair) {
		nw_report(&passage, &tuple, NW_EVENT_table_full, NW_VERDICT_dropped_table_full, 0);
		return {NW_VERDICT_dropped_table_full};
	}

	nw_event event = flow_event(NW_EVENT_flow_started, line, pair->outbound, visit.now_ns);
	event.generation = passage.generation;
	if (decision) {
		event.group = decision->group;
		event.rule = decision->rule;
	}
	if (!inspection) // Otherwise no rule has decided yet.
		sink_.event(event, {});
	line.next_hop = route.outbound;
	return follow(visit, line, pair->outbound);
}

// Both directions must have somewhere to go before anything is remembered of the flow.
Outcome Tracker::choose_route(const Visit &visit, Route &route)
{
	const nw_tuple &tuple = visit.passage.packet.tuple;
	route.outbound = next_hops_.resolve(model::from_abi(tuple.destination));
	route.inbound = next_hops_.resolve(model::from_abi(tuple.source));
	const Outcome outbound = usable_hop(route.outbound, NW_SIDE_INSIDE, visit.passage.packet.ip_bytes);
	if (outbound.verdict != NW_UNDECIDED)
		return outbound;
	// Strict reverse path (RFC 3704 §2.2): the answer must not leave on an outside port.
	return usable_hop(route.inbound, NW_SIDE_OUTSIDE, 0);
}

Outcome Tracker::usable_hop(std::uint16_t index, nw_side wrong_side, std::uint16_t ip_bytes) const
{
	nw_next_hop hop{};
	if (index == 0 || index >= memory_.hops.size())
		return {NW_VERDICT_dropped_no_next_hop};
	if (nw_read_sequenced(&memory_.hops[index], &hop, NW_NEXT_HOP_WORDS) != NW_READ_stable ||
	    !hop.mtu_bytes)
		return {NW_VERDICT_dropped_no_next_hop, 0, index};
	if (hop.port >= NW_PORT_LIMIT)
		return {NW_VERDICT_dropped_no_next_hop};
	if (memory_.config->port[hop.port].side == wrong_side)
		return {wrong_side == NW_SIDE_INSIDE ? NW_VERDICT_dropped_east_west
						     : NW_VERDICT_dropped_wrong_side};
	if (ip_bytes > hop.mtu_bytes)
		return {NW_VERDICT_dropped_too_big};
	return {NW_UNDECIDED};
}

nw_verdict Tracker::choose_external(Visit &visit, nw_flow_line &line)
{
	if (line.external == NW_NOT_TRANSLATED) {
		const nw_tuple reply = nw_inbound_tuple(&line, memory_.config);
		return table_.find(reply) ? NW_VERDICT_dropped_no_port : NW_UNDECIDED;
	}
	if (memory_.config->external_count == 0)
		return NW_VERDICT_dropped_no_snat_address;
	auto port_be = ports_.choose(line, random_());
	if (port_be != line.inside_port_be && ports_.is_scarce(line)) {
		if (const auto closed = ports_.giving_way(line, !port_be, nw_tick_of(visit.now_ns)))
			if (const auto given_be = take_over(*closed, visit.now_ns))
				port_be = given_be;
	}
	if (!port_be) {
		nw_report(&visit.passage, &visit.passage.packet.tuple, NW_EVENT_no_port,
			  NW_VERDICT_dropped_no_port, 0);
		return NW_VERDICT_dropped_no_port;
	}
	line.external_port_be = *port_be;
	return NW_UNDECIDED;
}

// Inbound first: it claims the external port, and nothing of the flow can leave before the outbound line is
// there, so no answer finds the way back missing. A crash in between leaves a line without partner: adoption
// buries it.
std::optional<Tracker::Pair> Tracker::publish(const nw_flow_line &flow, const Route &route,
					      std::uint64_t now_ns)
{
	nw_flow_line line = flow;
	line.kind = NW_LINE_INBOUND | (flow.kind & NW_LINE_INSPECTED ? flow.kind : 0);
	line.next_hop = route.inbound;
	const auto inbound = table_.publish(line, now_ns);
	if (!inbound)
		return {};
	line.kind = flow.kind;
	line.next_hop = route.outbound;
	const auto outbound = table_.publish(line, now_ns);
	if (!outbound) {
		bury(*inbound, now_ns);
		return {};
	}
	notes_.begin(*inbound, *outbound);
	notes_.begin(*outbound, *inbound);
	if (line.external != NW_NOT_TRANSLATED)
		ports_.taken(line);
	next_hops_.hold(route.inbound);
	next_hops_.hold(route.outbound);
	active_flows_.fetch_add(1, std::memory_order_relaxed);
	wheel_.cancel(*inbound);
	wheel_.schedule(*outbound, first_look_ns(line, now_ns));
	return Pair{*outbound, *inbound};
}

} // namespace neuwerk::dataplane
