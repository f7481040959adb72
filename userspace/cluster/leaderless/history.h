// Arranges the revisions of the policy in one history, which is the same at every member.
#pragma once

#include "cluster/leaderless/version.h"

#include <set>

namespace neuwerk::leaderless {

inline constexpr std::size_t history_limit_count = 50;
inline constexpr std::size_t conflict_limit_count = 32; // that one revision passes on to the next

// Whether no other revision was written on top of it.
[[nodiscard]] bool is_tip(const Versions &revisions, const Version &version);
// Returns the candidate that has all writes which `tip` shares with any of `others`, and no further one. It
// is null if the history has dropped that version, or if they share several branches.
[[nodiscard]] const Version *common_base(const Versions &candidates, const Version &tip,
					 const Versions &others);

// Sorts the revisions, oldest first, and keeps the newest ones. Unacknowledged conflicts and the fallback of
// an unconfirmed revision stay at any age. The functions below take the result.
void sort_and_trim_history(Versions &revisions);

// Returns the revision numbers, which increase strictly.
[[nodiscard]] std::vector<std::uint64_t> numbers_of(const Versions &history);
// Returns Revision::id of those that lost to a concurrent revision with another document, newest first.
[[nodiscard]] std::vector<Id> conflicts_of(const Versions &history);

} // namespace neuwerk::leaderless
