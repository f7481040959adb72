// Evaluates the active policy for a flow, given what is known of its server name. It needs an Environment.
#pragma once

#include "dataplane/flows/tracker_context.h"

namespace neuwerk::dataplane {

using NameKind = NameCondition::Kind;

struct ServerName {
	NameKind kind;
	std::string_view text = {};
	bool binds_loose_set = false, is_not_tls = false, hopes_for_tls_allow = false; // as in NameCondition
	const nw_decision **reporter = nullptr; // receives NameCondition::reporter
};

// Returns null if a TLS rule can match, because a name alone does not satisfy such a rule.
[[nodiscard]] const nw_decision *decision_for(const nw_flow_line &line, const ServerName &name,
					      nw_passage &passage);

// Returns whether XDP has left the report of this audited connection to the poller, which reads its name.
[[nodiscard]] bool is_audited_by_address(const nw_passage &passage, const nw_flow_line &line);

// Reports such a connection if it ends before its client has sent any data.
void report_silent_flow(const nw_flow_line &line);

// Returns whether a flow may continue, although a deny by name covers all known names of its address.
[[nodiscard]] bool has_allowed_name(const nw_flow_line &line, std::string_view name);

// For a connection that reaches a TLS rule: returns whether plain HTTP could pass, and needs the Host check.
// `passage` then has the decision that lets it begin.
[[nodiscard]] bool begins_with_host_check(const nw_flow_line &line, nw_passage &passage);

[[nodiscard]] inline bool allows(const nw_decision *decision)
{
	return decision && decision->verdict == NW_VERDICT_forwarded_in_xdp;
}

} // namespace neuwerk::dataplane
