// Computes the failure tolerance: how many more voters may fail before writes stop. If it is zero, a warning
// names the missing voters.
//
//   the leader sees which voters keep up ─► record cluster/margin, on change ─► all members report the same
//
// docs/internals/decisions/0025-failure-tolerance-record.md explains why it is a record.
#pragma once

#include "cluster/raft/learner_promotion.h"
#include "store/state/state.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

struct Margin {
	std::size_t losses = 0; // of further voters, whichever they are, the leader included
	std::string warning; // set if `losses` is 0: "one more loss stops writes: node … votes and is gone"

	bool operator==(const Margin &) const = default;
};
// Pure. On the leader the result is exact: a voter counts if it is reachable and keeps up. On other members
// every reachable voter counts. Without a leader the tolerance is zero.
[[nodiscard]] Margin failure_tolerance_of(const Situation &now);

// The failure tolerance as the leader of a term has published it.
struct ToldMargin {
	consensus::NodeId leader = 0;
	consensus::Term term = 0;
	Margin margin;
};
[[nodiscard]] std::string to_json(const ToldMargin &told);
[[nodiscard]] Result<ToldMargin> told_margin_of(const state::Record &record); // corrupt

} // namespace neuwerk::cluster
