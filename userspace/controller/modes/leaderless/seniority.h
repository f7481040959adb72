// Decides whose policy stays when two nodes meet that have never been in one cluster. It does no I/O.
//
// Timestamps cannot decide this: a spare machine's test policy is usually newer than the one in production.
// The junior node therefore gives its revisions the lowest timestamp before any record is exchanged. The
// first difference in this list makes a node the senior one:
//
//   1. More members of its cluster are up.
//   2. Its cluster has ever had another member.
//   3. It has had one, and is the active node of a pair.
//   4. It has been in this mode for longer than `new_member_time`.
//   5. It is node 1 of a pair.
//   6. It entered this mode earlier.
#pragma once

#include "base/clock.h"
#include "cluster/leaderless/version.h"

#include <optional>
#include <set>

namespace neuwerk::daemon {

struct Seniority {
	static constexpr std::chrono::minutes new_member_time{10};
	static constexpr std::size_t member_limit_count = 64;

	leaderless::Id id = 0;
	std::set<leaderless::Id> members = {}; // present and former ones, with this node
	std::size_t up_count = 0;
	bool is_serving = false, is_preferred = false, is_new = false;
	std::int64_t joined_ms = 0;
	bool has_policy = false; // a revision, or the policy.file of a first start
	bool has_revisions = false;
	bool is_competing = false; // A revision has not yielded.

	[[nodiscard]] std::string encode() const;
	// Returns nullopt for a member whose release sends none.
	[[nodiscard]] static std::optional<Seniority> decode(const std::string &bytes);
};

enum class Meeting : std::uint8_t {
	exchange,
	yield_first, // This node's policy must yield.
	keep_first, // This node's policy.file must become a revision, because every revision beats a default.
	wait,       // for the other node to yield
};

[[nodiscard]] Meeting decide_meeting(const Seniority &own, leaderless::Id member,
				     const std::optional<Seniority> &theirs);

} // namespace neuwerk::daemon
