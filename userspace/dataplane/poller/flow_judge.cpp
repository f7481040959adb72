// What lets a flow pass by the policy in force: the corridor is asked, as for a packet of the flow.
#include "dataplane/poller/flow_judge.h"

#include "dataplane/flows/environment.h"

#include "evaluate.h"

#include <algorithm>

namespace neuwerk::dataplane {

FlowJudge::FlowJudge(const DataplaneMemory &memory, const v1::ListFlowsRequest &request)
    : memory_(memory), generation_(request.generation())
{
	for (const v1::Decider &decider : request.deciders())
		deciders_.push_back({decider.group(), decider.rule(), decider.is_whole_group()});
}

bool FlowJudge::takes(const nw_flow_line &out, const std::optional<FlowRule> &tls_rule)
{
	if (deciders_.empty())
		return true;
	if (is_outdated_)
		return false;
	const Environment environment{&memory_, nullptr, nullptr, 0}; // a walk neither reports nor counts
	const EnvironmentScope scope(environment);
	nw_passage passage{};
	passage.config = memory_.config;
	passage.decision = NW_NO_DECISION;
	const nw_tuple tuple = nw_outbound_tuple(&out);
	(void)nw_evaluate_policy(&passage, &tuple, nw_echo_request(tuple.protocol), 0);
	if (passage.generation != generation_) {
		is_outdated_ = true;
		return false;
	}
	const nw_decision *decision = nw_decision_of(memory_.config, passage.generation, passage.decision);
	nw_decision inspected{};
	if (tls_rule && tls_rule->generation == generation_) {
		inspected = {.group = tls_rule->group, .rule = tls_rule->rule};
		decision = &inspected;
	}
	return decision && std::ranges::any_of(deciders_, [&](const Decider &decider) {
		       const auto [group, rule] = model::Decider::of(*decision);
		       return decider.group == group && (decider.is_whole_group || decider.rule == rule);
	       });
}

} // namespace neuwerk::dataplane
