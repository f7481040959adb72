// Tracks on the leader for how long each member has been silent or unreachable. A single poll of the links
// does not show that.
#pragma once

#include "base/clock.h"
#include "cluster/raft/learner_promotion.h"
#include "cluster/raft/transport/transport.h"

#include <chrono>
#include <map>
#include <mutex>

namespace neuwerk::cluster {

// A live member sends a message within this time, even if the leader cannot reach it: without a leader, it
// requests votes.
inline constexpr Duration silence_min = std::chrono::seconds(5);
// A voter that has been unreachable for this long loses its vote to a standby.
inline constexpr Duration lost_after = std::chrono::minutes(5);
// The time between two polls counts only up to this limit, because a paused leader has observed nothing.
inline constexpr Duration look_longest = std::chrono::seconds(1);

// Resets with every term in which this node leads. Safe from every thread.
class Attendance {
public:
	// The membership administration calls this several times a second.
	void look(const consensus::Status &status, const std::vector<PeerStatus> &peers, Instant now);
	void add_to(Situation &now) const;

private:
	struct Absence {
		Duration unheard{}, unreached{};
		std::uint64_t received = 0; // messages
	};

	mutable std::mutex mutex_; // guards the members below
	consensus::Term term_ = 0; // 0: this node does not lead
	Instant looked_{};
	std::map<consensus::NodeId, Absence> absences_;
	// The last log index at two polls, a second apart. Every member that keeps up has the older one.
	consensus::Index due_ = 0, next_due_ = 0;
	Instant next_due_since_{};
};

} // namespace neuwerk::cluster
