// Evaluates a flow again when its TLS or QUIC server name is known, or known to be absent.
#include "dataplane/flows/flow_event.h"
#include "dataplane/flows/inspection.h"
#include "dataplane/flows/name_decision.h"
#include "policy/inspection/reason.h"

namespace neuwerk::dataplane {

namespace {

bool has_flag(const nw_decision *decision, unsigned flag)
{
	return decision && decision->flags & flag;
}

// A handoff does not say what must be inspected, so the policy is evaluated again.
bool needs_host_check(nw_passage passage)
{
	const nw_tuple &tuple = passage.packet.tuple;
	if (!nw_is_http_port(tuple.destination_port_be))
		return false;
	return nw_evaluate_policy(&passage, &tuple, 0, 0) != NW_VERDICT_forwarded_in_xdp ||
	       passage.inspection & (NW_INSPECT_HOST | NW_INSPECT_ANY_RESOLVER);
}

nw_event name_event(nw_event_kind kind, std::uint32_t generation, std::uint64_t now_ns,
		    const nw_flow_line &line, std::uint32_t index, const nw_decision &decision, bool passes)
{
	nw_event event = flow_event(kind, line, index, now_ns);
	event.generation = generation;
	event.group = decision.group;
	event.rule = decision.rule;
	event.verdict = passes ? NW_VERDICT_forwarded_by_poller : NW_VERDICT_denied_by_server_name;
	return event;
}

} // namespace

std::optional<TlsDecision> FlowAccess::decide_host(const TcpFlow &flow, std::string_view name,
						   bool is_readable, bool is_not_tls) const
{
	const PolicyScope scope(tracker_.memory_);
	nw_passage passage{.config = &config()};
	const NameKind kind = !is_readable   ? NameKind::unreadable
			      : name.empty() ? NameKind::nameless
					     : NameKind::named;
	const nw_decision *reporter = nullptr;
	const nw_decision *decision = decision_for(
		flow.out, {.kind = kind, .text = name, .is_not_tls = is_not_tls, .reporter = &reporter},
		passage);
	if (!decision)
		return std::nullopt;
	TlsDecision decided{*decision, passage.generation};
	if (reporter) {
		decided.decision.flags = (decision->flags & ~NW_DECISION_ASKS_AUDIT) | NW_DECISION_AUDIT_DENY;
		decided.decision.audit_group = reporter->group;
		decided.decision.audit_rule = reporter->rule;
	}
	return decided;
}

// The SYN of an inspected connection reaches the server, so some handshake must be allowed there. Otherwise a
// TLS rule that denies would open its ports.
nw_verdict Tracker::check_before_inspection(Visit &visit, const nw_flow_line &line)
{
	nw_passage passage = visit.passage;
	const nw_decision *decision =
		decision_for(line, {.kind = NameKind::unlisted, .hopes_for_tls_allow = true}, passage);
	if (!decision || allows(decision))
		return NW_UNDECIDED;
	const auto verdict = static_cast<nw_verdict>(decision->verdict);
	nw_report(&passage, &passage.packet.tuple, NW_EVENT_denied, verdict, 0);
	visit.is_rejected = nw_has_option(passage.generation, passage.decision, NW_GATEWAY_REJECTS);
	visit.passage.was_evaluated = false; // XDP has not applied the rate limit of rejects.
	return verdict;
}

// Marks a new flow whose server name matters. Returns NW_UNDECIDED if the flow may begin.
nw_verdict Tracker::plan_name_check(Visit &visit, const nw_decision *decision, nw_flow_line &line)
{
	if (nw_is_name_denial(decision)) {
		nw_passage passage = visit.passage;
		if (!allows(decision_for(line, {NameKind::unlisted}, passage)))
			return allows_nameless(visit, line) ? NW_VERDICT_dropped_poller_busy
							    : NW_VERDICT_denied_by_rule;
		visit.passage = passage;
	} else if (!(has_flag(decision, NW_DECISION_CHECKS_NAME) && decision->grant_set) &&
		   (denies_by_name(memory_, visit.passage.generation) ||
		    (has_flag(decision, NW_DECISION_RAW_DENY) &&
		     has_any_resolver(memory_, visit.passage.generation)))) {
		nw_passage passage = visit.passage;
		decision = decision_for(line, {NameKind::pending}, passage);
		if (!decision) // The policy or the grants have just changed, and the client will retry.
			return NW_VERDICT_dropped_poller_busy;
	}
	if (has_flag(decision, NW_DECISION_CHECKS_NAME) && line.protocol == NW_PROTOCOL_TCP)
		line.kind = NW_LINE_BY_NAME | NW_LINE_AWAITS_HELLO |
			    (needs_host_check(visit.passage) ? NW_LINE_CHECKS_HOST : 0);
	else if (has_flag(decision, NW_DECISION_CHECKS_NAME) && line.protocol == NW_PROTOCOL_UDP &&
		 line.remote_port_be == NW_BE16(NW_PORT_HTTPS))
		line.kind = NW_LINE_BY_NAME;
	else if (decision && decision->grant_set && !allows_nameless(visit, line))
		return NW_VERDICT_denied_by_rule;
	return NW_UNDECIDED;
}

// XDP passes an address that a denied name shares with other names. Without a server name, the deny holds.
bool Tracker::allows_nameless(Visit &visit, const nw_flow_line &line)
{
	if (!denies_by_name(memory_, visit.passage.generation) &&
	    !has_any_resolver(memory_, visit.passage.generation))
		return true;
	nw_passage passage = visit.passage;
	const nw_decision *decision = decision_for(line, {NameKind::nameless}, passage);
	const nw_tuple tuple = nw_outbound_tuple(&line);
	if (is_audited_by_address(passage, line))
		nw_report(&passage, &tuple, NW_EVENT_audited, NW_VERDICT_forwarded_by_poller, 0);
	if (allows(decision) || !has_flag(decision, NW_DECISION_DENIES_NAME))
		return decision != nullptr;
	nw_report(&passage, &tuple, NW_EVENT_denied, NW_VERDICT_denied_by_rule, 0);
	visit.is_rejected = nw_has_option(passage.generation, passage.decision, NW_GATEWAY_REJECTS);
	visit.passage.was_evaluated = false; // XDP has not applied the rate limit of rejects.
	return false;
}

// The event names the rule that opened the address. allows_nameless() has accepted the flow.
bool Tracker::allows_nameless_hello(Visit &visit, const nw_flow_line &line, std::uint32_t index)
{
	if (line.remote_port_be != NW_BE16(NW_PORT_HTTPS))
		return true;
	nw_passage passage = visit.passage, opened = visit.passage;
	const nw_decision *decision = decision_for(line, {NameKind::nameless_hello}, passage);
	const nw_decision *opener = decision_for(line, {NameKind::nameless}, opened);
	const bool passes = allows(decision);
	if (decision == opener || (passes && !has_flag(decision, NW_DECISION_RAW_DENY)))
		return passes;
	visit.is_rejected = decision && !passes &&
			    nw_has_option(passage.generation, passage.decision, NW_GATEWAY_REJECTS);
	(passes ? allowed_names_ : denied_names_).fetch_add(1, std::memory_order_relaxed);
	if (opener && nw_take_token(&event_bucket_, visit.now_ns, memory_.config->event_interval_ns,
				    memory_.config->event_burst_ns)) {
		nw_event event = name_event(NW_EVENT_tls_denied, opened.generation, visit.now_ns, line, index,
					    *opener, passes);
		event.reason = static_cast<std::uint8_t>(inspection::Reason::no_server_name);
		sink_.tls_denied(event, "", "");
	}
	return passes;
}

// Returns NW_UNDECIDED if the packet may be forwarded.
nw_verdict Tracker::check_server_name(Visit &visit, const nw_flow_line &line, std::uint32_t index)
{
	const nw_packet &packet = visit.passage.packet;
	const bool is_tcp = line.protocol == NW_PROTOCOL_TCP;
	if (is_tcp && !(line.kind & NW_LINE_AWAITS_HELLO)) {
		if (!(packet.tcp_flags & NW_SEEN_SYN))
			return NW_UNDECIDED;
		table_.set_kind(index, (line.kind & ~NW_LINE_NOT_TLS) | NW_LINE_AWAITS_HELLO);
		names_.forget(index);
	}
	if (line.kind & NW_LINE_NAME_DENIED) // It was reported already.
		return NW_VERDICT_denied_by_server_name;
	const auto parsed = greetings_.read(index, packet);
	if (!parsed)
		return NW_VERDICT_dropped_poller_busy;
	if (parsed->kind == tls::ParsedHello::Kind::incomplete)
		return NW_UNDECIDED;
	const bool is_nameless = parsed->kind == tls::ParsedHello::Kind::nameless;
	const bool is_denied_by_rule = is_nameless && !allows_nameless(visit, line);
	if (is_nameless ? !is_denied_by_rule &&
				  (parsed->is_other_protocol || allows_nameless_hello(visit, line, index))
			: may_name(visit, line, index, parsed->name)) {
		if (is_tcp) {
			table_.set_kind(index,
					NW_LINE_BY_NAME | (parsed->is_other_protocol ? NW_LINE_NOT_TLS : 0));
			greetings_.forget(index);
		}
		if (!parsed->name.empty())
			names_.remember(index, parsed->name);
		return NW_UNDECIDED;
	}
	// The packet is already translated, so it cannot be answered directly.
	deny_by_name(index, line, std::exchange(visit.is_rejected, false), visit.now_ns);
	return is_denied_by_rule ? NW_VERDICT_denied_by_rule : NW_VERDICT_denied_by_server_name;
}

// A QUIC flow keeps its entry. Without one, its next datagram would begin a flow that shows no name.
void Tracker::deny_by_name(std::uint32_t index, const nw_flow_line &line, bool resets, std::uint64_t now_ns)
{
	if (line.protocol == NW_PROTOCOL_TCP && resets)
		return deny(index, now_ns);
	if (line.protocol == NW_PROTOCOL_TCP)
		return end({.outbound = index, .inbound = notes_.partner(index)}, line, NW_END_policy_deny,
			   now_ns);
	table_.set_kind(index, line.kind | NW_LINE_NAME_DENIED);
	greetings_.forget(index);
	names_.forget(index);
}

// XDP punts the packet of a flow whose address a deny by name has come to cover. Returns false if the flow
// ends.
bool Tracker::recheck_shared_address(Visit &visit, nw_flow_line &line, std::uint32_t index)
{
	const std::uint32_t version = FlowAccess(*this).policy_version();
	if (line.judged_generation == version || line.kind & NW_LINE_GRANTED || line.seen & NW_SEEN_DENIED ||
	    line.zone & (NW_FLOW_INBOUND | NW_FLOW_HAIRPIN))
		return true;
	nw_passage passage{.config = memory_.config, .decision = NW_NO_DECISION};
	const nw_tuple tuple = nw_outbound_tuple(&line);
	const nw_verdict verdict = nw_evaluate_policy(&passage, &tuple, nw_echo_request(tuple.protocol), 0);
	if (!nw_is_name_denial(nw_decision_of(passage.config, passage.generation, passage.decision)))
		return true;
	if (has_allowed_name(line, names_.name_of(nw_is_inbound(&line) ? notes_.partner(index) : index))) {
		nw_store(&memory_.lines[index].judged_generation, line.judged_generation = version);
		return true;
	}
	nw_report(&passage, &tuple, NW_EVENT_flow_denied, verdict, index);
	deny(index, visit.now_ns);
	return false;
}

// Returns the decision that denies an open flow by its name, or null.
const nw_decision *Tracker::denial_by_name(const nw_flow_line &line, std::string_view name,
					   nw_passage &passage) const
{
	if (name.empty() || !has_hosts(memory_, nw_load(&memory_.active->generation)) ||
	    !has_flag(decision_for(line, {NameKind::pending}, passage), NW_DECISION_CHECKS_NAME))
		return nullptr;
	const nw_decision *decision = decision_for(line, {NameKind::named, name}, passage);
	return allows(decision) ? nullptr : decision;
}

// After a policy change, XDP re-evaluates a flow by its address, which other names may keep open.
void Tracker::recheck_names(std::uint64_t now_ns, int budget)
{
	const std::uint32_t generation = nw_load(&memory_.active->generation);
	const Environment current{&memory_, &sink_, &event_bucket_, now_ns};
	const EnvironmentScope scope(current);
	for (; budget > 0; budget--) {
		const auto flow = names_.next_to_check(generation);
		if (!flow)
			return;
		const auto line = table_.read(flow->index);
		Visit visit{.passage = {.config = memory_.config}, .now_ns = now_ns};
		if (!line || line->kind & NW_LINE_INSPECTED) // The inspector re-evaluates those.
			continue;
		const nw_decision *decision = denial_by_name(*line, flow->name, visit.passage);
		if (!decision)
			continue;
		if (!is_copy(flow->index))
			report_name(visit, *line, flow->index, decision, flow->name, false);
		deny_by_name(flow->index, *line, true, now_ns);
	}
}

bool Tracker::may_name(Visit &visit, const nw_flow_line &line, std::uint32_t index, const std::string &name)
{
	nw_passage passage = visit.passage;
	const NameKind kind = name.empty() ? NameKind::unreadable : NameKind::named;
	const nw_decision *reporter = nullptr;
	const nw_decision *decision =
		decision_for(line, {.kind = kind, .text = name, .reporter = &reporter}, passage);
	const bool passes = allows(decision);
	visit.is_rejected = decision && !passes &&
			    nw_has_option(passage.generation, passage.decision, NW_GATEWAY_REJECTS);
	(passes ? allowed_names_ : denied_names_).fetch_add(1, std::memory_order_relaxed);
	if (passes && reporter)
		decision = reporter;
	if (!has_flag(decision, NW_DECISION_DENIES_NAME)) {
		const bool is_loose = passes && decision->grant_set == NW_GRANT_SET_LOOSE;
		if (is_loose)
			decision = decision_for(line, {kind, name, true}, passage);
		if (allows(decision) &&
		    (decision->grant_set || !(is_loose || has_flag(decision, NW_DECISION_RAW_DENY))))
			return true;
	}
	report_name({passage, visit.now_ns}, line, index, decision, name, passes);
	return passes;
}

// The event names the deny rule, or else the rule that opened the address for another name.
void Tracker::report_name(Visit visit, const nw_flow_line &line, std::uint32_t index,
			  const nw_decision *decision, const std::string &name, bool passes)
{
	if (!has_flag(decision, NW_DECISION_DENIES_NAME))
		decision = decision_for(line, {NameKind::nameless}, visit.passage);
	if (!decision || !(decision->grant_set || is_audited_by_address(visit.passage, line)) ||
	    !nw_take_token(&event_bucket_, visit.now_ns, memory_.config->event_interval_ns,
			   memory_.config->event_burst_ns))
		return;
	sink_.mismatch(name_event(NW_EVENT_name_mismatch, visit.passage.generation, visit.now_ns, line, index,
				  *decision, passes),
		       name);
}

} // namespace neuwerk::dataplane
