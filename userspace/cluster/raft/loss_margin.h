// How many voters may still be lost before nothing can be written, and who is missing where that is none.
//
//   the leader sees who keeps up ─► record cluster/margin, when it changes ─► every member says the same
//
// Decision 25 says why it is a record.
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
	std::string warning; // where that is none: "one more loss stops writes: node … votes and is gone"

	bool operator==(const Margin &) const = default;
};
// On the leader exact: a voter counts that is reached and keeps up. Elsewhere who is reached counts. Without
// a leader there is none. Pure.
[[nodiscard]] Margin margin_of(const Situation &now);

// As the leader of a term has told it.
struct ToldMargin {
	consensus::NodeId leader = 0;
	consensus::Term term = 0;
	Margin margin;
};
[[nodiscard]] std::string to_json(const ToldMargin &told);
[[nodiscard]] Result<ToldMargin> told_margin_of(const state::Record &record); // corrupt

} // namespace neuwerk::cluster
