// Declares the routes for traffic history, frequent denials and DNS queries, and sums rule hits over a
// cluster.
#pragma once

#include "features/status/other_members.h"
#include "features/status/traffic_recorder.h"

namespace neuwerk::daemon {

void add_traffic_routes(api::Routes &routes, const OtherMembers &members, TrafficRecorder &recorder);

struct ClusterRuleCounts {
	usage::RuleCounts counts;
	boost::json::object envelope; // says which members have answered
};
// `checks_open_flows` also finds a rule whose only flow began long ago. It reads the flow tables.
[[nodiscard]] Result<ClusterRuleCounts> cluster_rule_counts(const OtherMembers &members,
							    const api::Call &call, TrafficRecorder &recorder,
							    bool checks_open_flows);

} // namespace neuwerk::daemon
