// Is the server that a client names the one whose name opened the address? Policy is asked as if only that
// name had been answered: first for every grant set, then for those of strict rules alone.
#include "dataplane/flows/flow_event.h"
#include "dataplane/flows/visit.h"

namespace neuwerk::dataplane {

namespace {

const nw_decision *decision_for(const nw_flow_line &line, const NameCondition *condition, nw_passage &passage)
{
	Environment asking = *environment;
	asking.name = condition;
	const EnvironmentScope scope(asking);
	const nw_tuple tuple = nw_outbound_tuple(&line);
	passage.decision = NW_NO_DECISION;
	(void)nw_ask_policy(&passage, &tuple, 0, 0);
	return nw_decision_of(passage.config, passage.generation, passage.decision);
}

bool allows(const nw_decision *decision)
{
	return decision && decision->verdict == NW_VERDICT_forwarded_in_xdp;
}

} // namespace

// NW_UNDECIDED: the packet goes on.
nw_verdict Tracker::check_server_name(Visit &visit, const nw_flow_line &line, std::uint32_t index)
{
	const nw_packet &packet = visit.passage.packet;
	const bool is_tcp = line.protocol == NW_PROTOCOL_TCP;
	if (is_tcp && !(line.kind & NW_LINE_AWAITS_HELLO)) {
		if (!(packet.tcp_flags & NW_SEEN_SYN))
			return NW_UNDECIDED;
		table_.set_kind(index, line.kind | NW_LINE_AWAITS_HELLO);
	}
	const auto greeting = greetings_.read(index, packet);
	if (!greeting)
		return NW_VERDICT_dropped_poller_busy;
	if (greeting->kind == tls::Greeting::Kind::incomplete)
		return NW_UNDECIDED;
	if (greeting->kind == tls::Greeting::Kind::nameless || may_name(visit, line, index, greeting->name)) {
		if (is_tcp) {
			table_.set_kind(index, line.kind & ~NW_LINE_AWAITS_HELLO);
			greetings_.forget(index);
		}
		return NW_UNDECIDED;
	}
	if (is_tcp)
		end({.outbound = index, .inbound = notes_.partner(index)}, line, NW_END_policy_deny,
		    visit.now_ns);
	else
		greetings_.refuse(index); // a new flow would bring the server the rest of this hello
	return NW_VERDICT_denied_by_server_name;
}

bool Tracker::may_name(const Visit &visit, const nw_flow_line &line, std::uint32_t index,
		       const std::string &name)
{
	nw_passage passage = visit.passage;
	NameCondition condition{nw_name_hash(name.data(), name.size(), memory_.config->hash_seed), true};
	if (const nw_decision *named = decision_for(line, &condition, passage);
	    allows(named) && named->grant_set)
		return true;
	condition.binds_loose_set = false;
	const bool passes = allows(decision_for(line, &condition, passage));
	const nw_decision *plain = decision_for(line, nullptr, passage);
	if (!plain || !plain->grant_set ||
	    !nw_take_token(&event_bucket_, visit.now_ns, memory_.config->event_interval_ns,
			   memory_.config->event_burst_ns))
		return passes;
	nw_event event = flow_event(NW_EVENT_name_mismatch, line, index, visit.now_ns);
	event.generation = passage.generation;
	event.group = plain->group;
	event.rule = plain->rule;
	event.verdict = passes ? NW_VERDICT_forwarded_by_poller : NW_VERDICT_denied_by_server_name;
	sink_.mismatch(event, name);
	return passes;
}

} // namespace neuwerk::dataplane
