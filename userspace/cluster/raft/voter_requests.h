// What operators ask about the voters, judged against what the leader sees: a plan, or why not
// (spec/http-api §5.13; spec/cluster.md §2.11, §3.4.6). Pure.
#pragma once

#include "cluster/raft/voter_plan.h"

#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cluster {

struct VoterRequest {
	const Situation &now;
	const std::optional<VoterPlan> &standing;
	std::string self; // node id
	std::size_t min_voters;
	bool force;
	std::string actor;
	std::int64_t asked_ms; // Unix time
};

// Ids as people write them: a UUID, the decimal number that it is (§4.2), or a raft id. Fails with
// invalid_argument and §5.13's texts, with conflict and "membership_change_in_progress" while another plan
// stands, with unavailable where no majority could agree. A standing plan ends by the forced removal of a
// node that it waits for. A removal that would leave fewer than `min_voters` has a standby take the place.
[[nodiscard]] Result<VoterPlan> plan_removal(const VoterRequest &request, const std::string &id);
[[nodiscard]] Result<VoterPlan> plan_replacement(const VoterRequest &request,
						 const std::vector<std::string> &ids);
// unavailable: of `voters` too few can be reached to agree; `which` of them these are.
[[nodiscard]] Result<> check_majority(const Situation &now, const std::vector<consensus::NodeId> &voters,
				      std::string_view which);
// Node ids of those who vote when the plan is done, ascending. A former life counts as its node.
[[nodiscard]] std::vector<std::string> voters_after(const Situation &now, const VoterPlan &plan);

} // namespace neuwerk::cluster
