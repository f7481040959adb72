// Gives a copy its own routes, entries and share of the table, as a first packet would.
#include "dataplane/flows/flow_copies.h"

#include "dataplane/flows/flow_plan.h"
#include "dataplane/flows/inspection.h"
#include "dataplane/flows/name_decision.h"

namespace neuwerk::dataplane {

void FlowCopies::attach(FlowObserver *observer)
{
	tracker_.observer_ = observer;
}

std::optional<FlowSnapshot> FlowCopies::read(std::uint32_t index, std::uint64_t now_ns) const
{
	const auto out = tracker_.notes_.has_begun(index) ? tracker_.table_.read(index) : std::nullopt;
	const auto in = out && !nw_is_inbound(&*out) ? tracker_.table_.read(tracker_.notes_.partner(index))
						     : std::nullopt;
	if (!in)
		return {};
	const std::uint16_t now_ticks = nw_tick_of(now_ns);
	FlowSnapshot flow{*out, in->seen, is_unused(*out, *in),
			  std::min(ticks_between(out->last_seen_ticks, now_ticks),
				   ticks_between(in->last_seen_ticks, now_ticks)),
			  tracker_.notes_.age_ms(index, now_ns)};
	if (out->kind & NW_LINE_BY_NAME)
		flow.name = tracker_.names_.name_of(index);
	if (out->kind & NW_LINE_AWAITS_HELLO)
		flow.client_first = tracker_.greetings_.unused_sequence(index);
	return flow;
}

std::optional<std::uint32_t> FlowCopies::find(const nw_tuple &tuple) const
{
	const auto found = tracker_.table_.find(tuple);
	if (!found)
		return {};
	return nw_is_inbound(&found->line) ? tracker_.notes_.partner(found->index) : found->index;
}

FlowCopies::Evaluation FlowCopies::evaluate(const FlowSnapshot &flow) const
{
	using enum Evaluation::Result;
	const DataplaneMemory &memory = tracker_.memory_;
	const nw_flow_line &out = flow.out;
	const std::uint32_t version = FlowAccess(tracker_).policy_version();
	// The poller evaluates each packet of a hairpin, and drops each datagram of a denied name.
	if (out.zone & NW_FLOW_HAIRPIN || (out.protocol == NW_PROTOCOL_UDP && out.kind & NW_LINE_NAME_DENIED))
		return {allowed, 0, NW_NO_GROUP};
	if (out.zone & NW_FLOW_INBOUND) {
		const auto rule = rule_of(memory, out);
		return {rule && rule->rule != NW_NO_RULE ? allowed : denied, version, NW_INBOUND_GROUP};
	}
	const PolicyScope scope(memory);
	nw_passage passage{.config = memory.config, .decision = NW_NO_DECISION};
	const bool has_name = !flow.name.empty();
	const nw_decision *decision = decision_for(out, {NameKind::nameless}, passage);
	if (has_name && !allows(decision)) // A denied name may share the address.
		decision = decision_for(out, {NameKind::unlisted}, passage);
	if (!nw_is_exempt(memory.config, &out.remote) &&
	    is_internal(memory, passage.generation, out.remote) != ((out.zone & NW_FLOW_INTERNAL) != 0))
		return {denied, version, NW_NO_GROUP};
	if (out.protocol == NW_PROTOCOL_TCP && inspection_needed(passage, nw_outbound_tuple(&out)))
		return {needs_tls_rules, version, NW_NO_GROUP};
	if (has_name && allows(decision))
		decision = decision_for(out, {NameKind::named, flow.name}, passage);
	return allows(decision) ? Evaluation{allowed, version, decision->group}
				: Evaluation{denied, version, NW_NO_GROUP};
}

std::expected<std::uint32_t, nw_verdict> FlowCopies::insert(const FlowSnapshot &flow,
							    const Evaluation &allowed, std::uint64_t now_ns)
{
	nw_flow_line line = flow.out;
	line.last_seen_ticks = static_cast<__u16>(nw_tick_of(now_ns) - flow.idle_ticks);
	line.judged_generation = allowed.policy_version;
	line.traffic = 0;
	Tracker::Visit visit{.passage = {}, .now_ns = now_ns};
	Tracker::Route route;
	if (const nw_verdict failure = tracker_.choose_route(visit, line, route).verdict;
	    failure != NW_UNDECIDED)
		return std::unexpected(failure);
	const auto pair = tracker_.admission_.has_space_for_copy() ? tracker_.publish(line, route, now_ns)
								   : std::nullopt;
	if (!pair)
		return std::unexpected(NW_VERDICT_dropped_table_full);
	tracker_.admission_.add(pair->inbound, line, allowed.group, 0);
	tracker_.notes_.set_start(pair->outbound,
				  now_ns - std::min(now_ns, flow.age_ms * std::uint64_t{1'000'000}));
	set_seen(pair->outbound, flow);
	if (!flow.name.empty())
		tracker_.names_.remember(pair->outbound, flow.name);
	if (flow.client_first)
		tracker_.greetings_.expect(pair->outbound, *flow.client_first);
	return pair->outbound;
}

void FlowCopies::set_seen(std::uint32_t index, const FlowSnapshot &flow)
{
	nw_store(&tracker_.memory_.lines[index].seen, flow.out.seen);
	nw_store(&tracker_.memory_.lines[tracker_.notes_.partner(index)].seen, flow.seen_in);
}

void FlowCopies::set_last_use(std::uint32_t index, std::uint32_t idle_ticks, std::uint64_t now_ns)
{
	for (const std::uint32_t each : {index, tracker_.notes_.partner(index)})
		nw_store(&tracker_.memory_.lines[each].last_seen_ticks,
			 static_cast<__u16>(nw_tick_of(now_ns) - idle_ticks));
}

void FlowCopies::remove(std::uint32_t index, std::uint64_t now_ns)
{
	if (const auto out = tracker_.table_.read(index))
		tracker_.end({index, tracker_.notes_.partner(index)}, *out, NW_END_idle_timeout, now_ns);
}

} // namespace neuwerk::dataplane
