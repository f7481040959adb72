// Walks the policy under a NameCondition.
#include "dataplane/flows/name_decision.h"

namespace neuwerk::dataplane {

// The index of hosts and the decision must come from the same generation of the policy.
const nw_decision *decision_for(const nw_flow_line &line, const ServerName &name, nw_passage &passage)
{
	const nw_tuple tuple = nw_outbound_tuple(&line);
	for (int i = 0; i < NW_WALK_TRIES; i++) {
		Environment asking = *environment;
		const std::uint32_t generation = nw_load(&asking.memory->active->generation);
		NameCondition condition(*asking.memory, generation, name.kind, name.text);
		condition.binds_loose_set = name.binds_loose_set;
		condition.is_not_tls = name.is_not_tls;
		condition.hopes_for_tls_allow = name.hopes_for_tls_allow;
		asking.name = &condition;
		const EnvironmentScope scope(asking);
		passage.decision = NW_NO_DECISION;
		(void)nw_walk_policy(&passage, &tuple, nw_echo_request(tuple.protocol), 0);
		if (generation != nw_load(&asking.memory->active->generation))
			continue;
		if (name.reporter)
			*name.reporter = condition.reporter;
		const nw_decision *decision = nw_decision_of(passage.config, generation, passage.decision);
		return decision && nw_tls_inspection(decision) ? nullptr : decision;
	}
	return nullptr;
}

bool is_audited_by_address(const nw_passage &passage, const nw_flow_line &line)
{
	const nw_tuple tuple = nw_outbound_tuple(&line);
	const nw_decision *decision = nw_decision_of(passage.config, passage.generation, passage.decision);
	return nw_awaits_name(&passage, &tuple) && allows(decision) && decision->flags & NW_DECISION_RAW_DENY;
}

// Browsers open connections in advance, so one on a web port shows no need for a rule.
void report_silent_flow(const nw_flow_line &line)
{
	const nw_tuple tuple = nw_outbound_tuple(&line);
	nw_passage passage{.config = nw_env_config()};
	if (!nw_is_web_port(&tuple) && decision_for(line, {NameKind::nameless}, passage) &&
	    is_audited_by_address(passage, line))
		nw_report(&passage, &tuple, NW_EVENT_audited, NW_VERDICT_forwarded_by_poller, 0);
}

bool has_allowed_name(const nw_flow_line &line, std::string_view name)
{
	nw_passage passage{.config = nw_env_config()};
	return !name.empty() && allows(decision_for(line, {NameKind::unlisted}, passage)) &&
	       allows(decision_for(line, {NameKind::named, name}, passage));
}

bool begins_with_host_check(const nw_flow_line &line, nw_passage &passage)
{
	if (!nw_is_http_port(line.remote_port_be))
		return false;
	for (const NameKind kind : {NameKind::nameless, NameKind::unlisted})
		if (nw_passage plain = passage;
		    allows(decision_for(line, {.kind = kind, .is_not_tls = true}, plain)) &&
		    plain.inspection & (NW_INSPECT_HOST | NW_INSPECT_ANY_RESOLVER)) {
			passage = plain;
			return true;
		}
	return false;
}

} // namespace neuwerk::dataplane
