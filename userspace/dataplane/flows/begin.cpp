// Opens a flow: finds both next hops and an external port, publishes both entries, and forwards the packet.
#include "dataplane/flows/external_address.h"
#include "dataplane/flows/flow_event.h"
#include "dataplane/flows/flow_plan.h"
#include "dataplane/flows/flow_routes.h"
#include "dataplane/flows/flow_state.h"
#include "dataplane/flows/name_decision.h"

namespace neuwerk::dataplane {

void Tracker::expect(std::span<std::uint8_t> frame, std::uint8_t ingress_port) const
{
	const nw_port &port = memory_.config->port[ingress_port % NW_PORT_LIMIT];
	nw_packet packet;
	if (nw_parse({frame.data(), frame.data() + frame.size()}, port.mac, port.zone, &packet) !=
	    NW_UNDECIDED)
		return;
	const nw_flow_line line = egress_flow(packet.tuple, *memory_.config);
	for (const nw_tuple &tuple : {packet.tuple, nw_inbound_tuple(&line, memory_.config)}) {
		const std::uint32_t home = table_.home_of(tuple);
		prefetch(home);
		table_.prefetch(home + 1);
	}
}

FlowRoutes Tracker::routes() const
{
	return {memory_, next_hops_};
}

// Only match.asymmetric admits an echo reply without a flow. It gets none, or that would admit requests.
Outcome Tracker::forward_echo_reply(Visit &visit)
{
	nw_flow_line line = egress_flow(visit.passage.packet.tuple, *memory_.config);
	line.zone |= NW_FLOW_INTERNAL;
	Route route;
	if (const Outcome failure = choose_route(visit, line, route); failure.verdict != NW_UNDECIDED)
		return failure;
	nw_readdress(&visit.passage.packet, &memory_.hops[route.outbound], 0);
	visit.passage.egress_port = routes().port_of(route.outbound);
	return finish(visit);
}

Outcome Tracker::begin(Visit &visit)
{
	const nw_passage &passage = visit.passage;
	if (nw_is_icmp(passage.packet.tuple.protocol) &&
	    passage.packet.icmp_type == nw_echo_reply(passage.packet.tuple.protocol))
		return forward_echo_reply(visit);
	FlowTable::Found flow{0, egress_flow(passage.packet.tuple, *memory_.config)};
	if (const nw_verdict failure = plan(visit, flow.line); failure != NW_UNDECIDED)
		return {failure};
	FlowRule rule{passage.generation, NW_NO_RULE, NW_NO_GROUP};
	if (const nw_decision *decision =
		    nw_decision_of(memory_.config, passage.generation, passage.decision))
		rule = {passage.generation, decision->rule, decision->group};
	else if (NW_IS_INBOUND_DECISION(passage.decision))
		rule = {passage.generation, passage.decision - NW_INBOUND_DECISION, NW_INBOUND_GROUP};
	if (const Outcome failure = open(visit, flow, rule); failure.verdict != NW_UNDECIDED)
		return failure;
	return follow(visit, flow.line, flow.index);
}

// Turns the entry of a plain egress flow into the one that the allowed packet needs.
nw_verdict Tracker::plan(Visit &visit, nw_flow_line &line)
{
	const nw_passage &passage = visit.passage;
	const nw_tuple &tuple = passage.packet.tuple;
	if (index_of_external(*memory_.config, tuple.destination) && comes_from_inside(visit)) {
		line.zone |= NW_FLOW_HAIRPIN | NW_FLOW_INTERNAL;
		return NW_UNDECIDED;
	}
	if (NW_IS_INBOUND_DECISION(passage.decision)) {
		if (const nw_tuple reply{.destination = tuple.source}; nw_is_for_host(&reply))
			return NW_VERDICT_dropped_martian;
		const auto inbound = inbound_flow(memory_, tuple, passage.generation,
						  passage.decision - NW_INBOUND_DECISION);
		line = inbound.value_or(line);
		return inbound ? NW_UNDECIDED : NW_VERDICT_dropped_no_policy;
	}
	const bool is_exempt = nw_is_exempt(memory_.config, &tuple.destination);
	if (is_exempt)
		line.external = NW_NOT_TRANSLATED;
	if (is_internal(memory_, passage.generation, tuple.destination) &&
	    !(is_exempt && routes().is_behind_uplink(
				   line, static_cast<std::uint8_t>(passage.port - memory_.config->port)))) {
		line.zone |= NW_FLOW_INTERNAL;
		line.external = NW_NOT_TRANSLATED;
	}
	const unsigned inspection = inspection_needed(passage, tuple);
	if (inspection & NW_INSPECT_PROXY || (inspection && !inspector_))
		return NW_VERDICT_dropped_no_proxy;
	if (!inspection)
		return plan_name_check(
			visit, nw_decision_of(memory_.config, passage.generation, passage.decision), line);
	if (const nw_verdict denial = check_before_inspection(visit, line); denial != NW_UNDECIDED)
		return denial;
	if (begins_with_host_check(line, visit.passage))
		line.kind = NW_LINE_BY_NAME | NW_LINE_AWAITS_HELLO | int{NW_LINE_CHECKS_HOST};
	else
		line.kind = NW_LINE_HELD | NW_LINE_UNREPORTED;
	return NW_UNDECIDED;
}

// Publishes the flow of an outbound entry. `flow` becomes the entry that the initiator's packets take.
Outcome Tracker::open(Visit &visit, FlowTable::Found &flow, const FlowRule &rule)
{
	nw_flow_line &line = flow.line;
	line.last_seen_ticks = nw_tick_of(visit.now_ns);
	line.judged_generation = rule.generation + visit.sets_version;
	Route route;
	if (const Outcome failure = choose_route(visit, line, route); failure.verdict != NW_UNDECIDED)
		return failure;
	const nw_verdict refusal = claim({line, rule.group, visit.now_ns}, route);
	if (refusal == NW_VERDICT_dropped_no_snat_address)
		return {refusal};
	const auto pair = refusal == NW_UNDECIDED ? publish(line, route, visit.now_ns) : std::nullopt;
	if (!pair) {
		const nw_verdict verdict = refusal == NW_UNDECIDED ? NW_VERDICT_dropped_table_full : refusal;
		nw_report(&visit.passage, &visit.passage.packet.tuple,
			  verdict == NW_VERDICT_dropped_no_port ? NW_EVENT_no_port : NW_EVENT_table_full,
			  verdict, 0);
		return {verdict};
	}
	admission_.add(pair->inbound, line, rule.group, visit.now_ns);
	if (admission_.is_near_limit(line, rule.group))
		wheel_.schedule(pair->outbound, visit.now_ns + tick_ns);
	if (!(line.kind & NW_LINE_UNREPORTED)) { // Otherwise no rule has decided yet.
		nw_event event = flow_event(NW_EVENT_flow_started, line, pair->outbound, visit.now_ns);
		event.generation = rule.generation;
		event.group = rule.group;
		event.rule = rule.rule;
		sink_.event(event, {.details = details_of(line, *memory_.config)});
	}
	const bool is_inbound = line.zone & NW_FLOW_INBOUND;
	flow.index = is_inbound ? pair->inbound : pair->outbound;
	line.next_hop = is_inbound ? route.inbound : route.outbound;
	line.kind |= is_inbound ? NW_LINE_INBOUND : 0;
	return {NW_UNDECIDED};
}

// Both directions need a next hop before any state is stored. This is also the strict reverse path check (RFC
// 3704 §2.2): each host must be routed on its own side.
Outcome Tracker::choose_route(Visit &visit, const nw_flow_line &line, Route &route)
{
	const bool is_inbound = line.zone & NW_FLOW_INBOUND, is_hairpin = line.zone & NW_FLOW_HAIRPIN;
	const std::uint16_t ip_bytes = visit.passage.packet.ip_bytes;
	std::optional<std::uint8_t> ingress; // A copy from the other node of a pair has none.
	if (visit.passage.port)
		ingress = visit.passage.port - memory_.config->port;
	if (ingress && !is_inbound) {
		route.outbound = is_hairpin ? 0 : next_hops_.resolve_flow(line, false, *ingress);
		route.inbound = routes().towards_inside(line, routes().port_of(route.outbound));
	} else {
		route.inbound = ingress ? routes().towards_inside(line, *ingress)
					: next_hops_.resolve(model::from_abi(line.inside));
		route.outbound =
			is_hairpin ? 0
				   : routes().towards_remote(line, routes().port_of(route.inbound), ingress);
	}
	visit.next_hop = is_inbound ? route.inbound : route.outbound;
	if (ingress && routes().is_spoofed(line, is_inbound ? route.outbound : route.inbound, *ingress))
		return {NW_VERDICT_dropped_wrong_side};
	if (!is_hairpin) {
		const Outcome outbound =
			routes().check(route.outbound, wrong_side_of_remote(line), is_inbound ? 0 : ip_bytes);
		if (is_inbound && outbound.verdict == NW_VERDICT_dropped_east_west)
			return {NW_VERDICT_dropped_wrong_side};
		if (outbound.verdict != NW_UNDECIDED)
			return outbound;
		// Only a new egress flow has no address yet.
		if (const std::uint8_t egress = routes().port_of(route.outbound);
		    (is_inbound || !ingress) && egress != ingress &&
		    !may_leave_through(*memory_.config, egress, line))
			return {NW_VERDICT_dropped_no_next_hop};
	}
	return routes().check(route.inbound, NW_SIDE_OUTSIDE, is_inbound ? ip_bytes : 0);
}

// Gives the flow its share of the table, and its external address and port.
nw_verdict Tracker::claim(const Admission::Request &request, const Route &route)
{
	nw_flow_line &line = request.flow;
	const bool is_inbound = line.zone & NW_FLOW_INBOUND;
	const bool is_hairpin = line.zone & NW_FLOW_HAIRPIN;
	const nw_config &config = *memory_.config;
	const std::uint8_t uplink =
		is_hairpin ? uplink_of_external(config, index_of_external(config, line.remote).value_or(0))
			   : routes().port_of(route.outbound);
	if (config.port[uplink].is_untranslated && !is_inbound)
		line.external = NW_NOT_TRANSLATED;
	const bool needs_snat = line.external != NW_NOT_TRANSLATED && !is_inbound;
	if (needs_snat) {
		auto external = external_of(memory_, line.inside, uplink);
		if (!external)
			return NW_VERDICT_dropped_no_snat_address;
		if (config.externals_by_next_hop >> *external & 1 && !is_hairpin)
			external = external_for_next_hop(
				config, *external,
				next_hops_.masquerade_address(route.outbound, model::from_abi(line.remote)));
		line.external = *external;
	}
	if (const nw_verdict refusal = admission_.admit(request); refusal != NW_UNDECIDED)
		return refusal;
	if (needs_snat && !nw_is_tunnel(line.protocol))
		return admission_.assign_port(request);
	const bool is_taken = table_.find(nw_inbound_tuple(&line, memory_.config)) ||
			      (is_inbound && table_.find(nw_outbound_tuple(&line)));
	return is_taken ? NW_VERDICT_dropped_no_port : NW_UNDECIDED;
}

void Tracker::track(Pair pair, std::uint64_t now_ns)
{
	notes_.set_start(pair.outbound, now_ns);
	notes_.begin(pair.inbound, pair.outbound);
	notes_.begin(pair.outbound, pair.inbound);
	active_flows_.store(active_flows_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
}

// The inbound entry is published first, and claims the external port. No packet leaves before the outbound
// entry exists, so every reply finds its entry. A crash in between leaves an unpaired entry, which adoption
// deletes.
std::optional<Tracker::Pair> Tracker::publish(const nw_flow_line &flow, const Route &route,
					      std::uint64_t now_ns)
{
	nw_flow_line line = flow;
	line.kind = NW_LINE_INBOUND | (flow.kind & NW_LINE_INSPECTED ? flow.kind : 0);
	if (flow.kind & NW_LINE_CHECKS_HOST)
		line.kind |= flow.kind & ~NW_LINE_AWAITS_HELLO;
	line.next_hop = route.inbound;
	const __u8 initiator_bits = flow.protocol == NW_PROTOCOL_UDP ? NW_SEEN_QUEUED : 0;
	line.seen = flow.zone & NW_FLOW_INBOUND ? initiator_bits : 0;
	const auto inbound = table_.publish(line, now_ns);
	if (!inbound)
		return {};
	line.kind = flow.kind;
	line.seen ^= initiator_bits;
	line.next_hop = route.outbound;
	const auto outbound = table_.publish(line, now_ns);
	if (!outbound) {
		bury(*inbound, now_ns);
		return {};
	}
	track({*outbound, *inbound}, now_ns);
	next_hops_.hold(route.inbound);
	if (route.outbound != 0)
		next_hops_.hold(route.outbound);
	wheel_.cancel(*inbound);
	wheel_.schedule(*outbound, first_look_ns(line, now_ns));
	return Pair{*outbound, *inbound};
}

} // namespace neuwerk::dataplane
