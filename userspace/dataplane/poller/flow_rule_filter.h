// Filters the flows of a ListFlows request by the rule that allows them in the active policy.
#pragma once

#include "dataplane/flows/tracker.h"
#include "policy/model/decider.h"
#include "neuwerk/v1/dataplane.pb.h"

#include <cstdint>
#include <vector>

namespace neuwerk::dataplane {

// Serves one request on one thread.
class FlowJudge {
public:
	FlowJudge(const DataplaneMemory &memory, const v1::ListFlowsRequest &request);

	// Accepts every flow if the request names no decider. `tls_rule` is the rule that allowed an
	// inspected flow.
	[[nodiscard]] bool takes(const nw_flow_line &out, const std::optional<FlowRule> &tls_rule = {});
	// Returns whether a flow was evaluated with another policy generation than the request's.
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
