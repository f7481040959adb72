// Whom the leader hears and reaches, and for how long not: what one look at the links cannot tell.
#pragma once

#include "base/clock.h"
#include "cluster/raft/learner_promotion.h"
#include "cluster/raft/transport/transport.h"

#include <chrono>
#include <map>
#include <mutex>

namespace neuwerk::cluster {

// A machine that is alive says something within so long, also when the leader does not reach it: without a
// leader it asks for votes.
inline constexpr Duration silence_min = std::chrono::seconds(5);
// A voter that was not reached for so long gives its vote to a standby.
inline constexpr Duration lost_after = std::chrono::minutes(5);
// Times between two looks count up to this: a leader that was frozen itself knows nothing of the others.
inline constexpr Duration look_longest = std::chrono::seconds(1);

// Begins anew with every term in which this node leads. Safe from every thread.
class Attendance {
public:
	// Several times a second, by whoever looks after the members.
	void look(const consensus::Status &status, const std::vector<PeerStatus> &peers, Instant now);
	void add_to(Situation &now) const;

private:
	struct Absence {
		Duration unheard{}, unreached{};
		std::uint64_t received = 0; // messages
	};

	mutable std::mutex mutex_; // over what follows
	consensus::Term term_ = 0; // 0: this node does not lead
	Instant looked_{};
	std::map<consensus::NodeId, Absence> absences_;
	// The end of the log at two looks, a second apart: the older one is what everybody has who keeps up.
	consensus::Index due_ = 0, next_due_ = 0;
	Instant next_due_since_{};
};

} // namespace neuwerk::cluster
