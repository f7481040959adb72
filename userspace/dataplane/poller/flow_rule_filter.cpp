// Finds the rule of a flow by evaluating the active policy, as for one of its packets.
#include "dataplane/poller/flow_rule_filter.h"

#include "dataplane/flows/flow_plan.h"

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
	const auto decided =
		tls_rule && tls_rule->generation == generation_ ? tls_rule : rule_of(memory_, out);
	is_outdated_ = nw_load(&memory_.active->generation) != generation_;
	if (is_outdated_ || !decided)
		return false;
	const model::Decider actual = model::Decider::of_words(decided->group, decided->rule);
	return std::ranges::any_of(deciders_, [&](const Decider &decider) {
		return decider.group == actual.group &&
		       (decider.is_whole_group || decider.rule == actual.rule);
	});
}

} // namespace neuwerk::dataplane
