// What lets a flow pass by the policy in force, for a ListFlows that asks for the flows of a rule.
#pragma once

#include "dataplane/flows/tracker.h"
#include "policy/model/decider.h"
#include "neuwerk/v1/dataplane.pb.h"

#include <cstdint>
#include <vector>

namespace neuwerk::dataplane {

// For one thread and one question.
class FlowJudge {
public:
	FlowJudge(const DataplaneMemory &memory, const v1::ListFlowsRequest &request);

	// Everything, when the question names no decider. `tls_rule` is the rule that allowed an inspected
	// flow.
	[[nodiscard]] bool takes(const nw_flow_line &out, const std::optional<FlowRule> &tls_rule = {});
	// Another generation than that of the question decided.
	[[nodiscard]] bool is_outdated() const
	{
		return is_outdated_;
	}

private:
	struct Decider {
		model::GroupNumber group;
		std::uint32_t rule;
		bool is_whole_group;
	};

	const DataplaneMemory &memory_;
	std::vector<Decider> deciders_;
	std::uint32_t generation_;
	bool is_outdated_ = false;
};

} // namespace neuwerk::dataplane
