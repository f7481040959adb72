// Declares the routes for traffic history, frequent denials and DNS queries, and sums rule hits over a
// cluster.
#pragma once

#include "api/members/peer_queries.h"
#include "features/status/traffic_recorder.h"

namespace neuwerk::daemon {

void add_traffic_routes(api::Routes &routes, api::Services &services, TrafficRecorder &recorder);

// Returns this node's items of the report `rule_hits`, as a JSON array.
[[nodiscard]] std::string rule_hit_items(TrafficRecorder &recorder);

struct ClusterRuleCounts {
	usage::RuleCounts counts;
	boost::json::object envelope; // says which members have answered
};
// `checks_open_flows` also finds a rule whose only flow began long ago. It reads the flow tables.
[[nodiscard]] Result<ClusterRuleCounts> cluster_rule_counts(api::Services &services, const api::Call &call,
							    TrafficRecorder &recorder,
							    bool checks_open_flows);

} // namespace neuwerk::daemon
