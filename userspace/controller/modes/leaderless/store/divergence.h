// Describes concurrent revisions of the policy that may be merged.
#pragma once

#include "cluster/leaderless/replica.h"
#include "store/state/state.h"

namespace neuwerk::leaderless {

struct PolicyText {
	std::string document; // JSON, in the newest language
	std::string yaml;     // empty if it is not known
};

struct Divergence {
	struct Branch {
		PolicyText base, tip;
		std::uint64_t revision; // of the tip
	};
	PolicyText winner;
	std::uint64_t revision; // of the winner
	std::vector<Branch> losers = {};
};

// Returns the version ids of the current revision and of the unacknowledged conflicts that have no successor.
// It is empty if there is no such conflict.
[[nodiscard]] std::vector<Id> diverged_versions(const Replica &replica);
// Fails with conflict, and the reason, if those versions must not be merged.
[[nodiscard]] Result<Divergence> divergence_of(const state::Store &store, const Replica &replica);
// Returns the revision that follows those versions, and ends their conflicts.
[[nodiscard]] Result<Item> revision_of_merge(PolicyText merged, const state::Store &store,
					     const Replica &replica, std::int64_t now_ms);

} // namespace neuwerk::leaderless
