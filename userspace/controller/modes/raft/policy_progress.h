// Compares this node's policy revision with the revisions that the other members report.
#pragma once

#include "cluster/raft/member.h"
#include "controller/modes/raft/policy_lag.h"

#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread.
class PolicyProgress {
public:
	// Call it periodically, also without a change. `newest` is the result of newest_peer_revision().
	void update(cluster::PolicyReport own, std::uint64_t newest, Duration timeout);
	[[nodiscard]] cluster::PolicyReport own() const;
	[[nodiscard]] std::uint64_t late_revision() const; // 0: none

private:
	mutable std::mutex mutex_;
	cluster::PolicyReport own_;
	PolicyLag lag_;
	std::uint64_t late_revision_ = 0;
};

[[nodiscard]] std::uint64_t newest_peer_revision(const cluster::Member &member);
// Waits briefly until all peers enforce the revision. Returns a line for each peer that does not.
[[nodiscard]] std::vector<std::string> wait_for_peers(const cluster::Member &member, std::uint64_t revision);

} // namespace neuwerk::daemon
