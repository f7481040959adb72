// An operator's change of the members as a record, cluster/plan, and the next step of whoever leads
// (spec/cluster.md §3.4.6).
//
//   learners for whom is missing ─► caught up ─► [leadership to one who stays] ─► one joint change
//     ─► one transaction: evictions (node_records.h), and the plan is erased
//
// Nothing of a plan is in memory: a step follows from what is, so a leader that dies between two of them
// leaves the rest to the next one. Before the joint change nobody loses a vote; after it everybody has the
// new set.
#pragma once

#include "cluster/raft/learner_promotion.h"
#include "store/state/state.h"

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::cluster {

struct VoterPlan {
	enum class Kind {
		remove,  // whoever votes and `voters`, without `evict`
		replace, // `voters`, and nobody else
	};
	Kind kind = Kind::remove;
	// Node ids: a node that joins anew meanwhile has another raft id and is the same target.
	std::vector<std::string> voters; // remove: the standby that takes the place, if one has to
	std::vector<std::string> evict;
	std::string actor;
	std::int64_t started_ms = 0; // Unix time
	std::string why;             // becomes the reason of the revocations
};
[[nodiscard]] std::string to_json(const VoterPlan &plan);
[[nodiscard]] Result<VoterPlan> voter_plan_of(const state::Record &record); // corrupt
// "remove node a (alice, since 2026-11-21T23:30:00Z)"
[[nodiscard]] std::string in_words(const VoterPlan &plan);

struct PlanStep {
	enum class Kind {
		wait,     // for what `words` say
		change,   // propose `change`
		transfer, // of leadership, to `heir`
		finish,   // commit plan_completion()
	};
	Kind kind = Kind::wait;
	std::vector<consensus::MemberChange> change = {};
	consensus::NodeId heir = 0;
	std::string words; // for people
};
// Pure.
[[nodiscard]] PlanStep next_step(const Situation &now, const VoterPlan &plan);

// Raft ids of the voters that the plan ends with, ascending.
[[nodiscard]] std::vector<consensus::NodeId> target_of(const Situation &now, const VoterPlan &plan);

// Evictions of everybody who is not removed yet, and the end of the plan, guarded by all that was looked at.
// `nodes`: the records below key::nodes. Fails with the first that is corrupt.
[[nodiscard]] Result<std::vector<state::Operation>> plan_completion(const state::Record &plan_record,
								    const std::vector<state::Record> &nodes,
								    std::int64_t now_ms);

} // namespace neuwerk::cluster
