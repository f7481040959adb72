// Keeps the start histories of a member and its peers, on disk and in memory, and detects a rollback of the
// member's disk.
#pragma once

#include "base/clock.h"
#include "cluster/raft/rollback_marker.h"
#include "store/consensus/rollback_recovery.h"

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <vector>

namespace neuwerk::cluster {

// Safe from every thread.
class LifeKeeper {
public:
	// For ordinary changes. A peer's new start is saved at once.
	static constexpr Duration save_period = std::chrono::minutes(1);
	// A member that has been silent for this many election timeouts counts as absent.
	static constexpr int present_timeouts = 3;
	// How long peers must keep addressing this node by another raft id, and the gap that resets the
	// count. They dial every second.
	static constexpr Duration replaced_after = std::chrono::seconds(5),
				  call_pause = std::chrono::seconds(3);

	struct Parts {
		Files &files;
		std::string directory; // the member's data directory
		consensus::NodeId self = 0;
		Duration election_timeout{};
		std::function<consensus::Standing()> log; // returns the state of this node's log
	};
	// Records a new start, which is durable on return. If the disk is unwritable, the previous start id
	// stays in use, and a rollback to before this start cannot be detected by it.
	explicit LifeKeeper(Parts parts);

	// Whether this node's disk was rolled back. Its votes and acknowledgements do not count then.
	[[nodiscard]] bool has_forgotten() const
	{
		return is_rolled_back_;
	}
	[[nodiscard]] std::string fault() const; // how the rollback was detected
	void forget(const std::string &why);     // marks this node as rolled back
	[[nodiscard]] Result<> count_again();

	[[nodiscard]] consensus::Standing own() const;
	[[nodiscard]] consensus::Remembered remembered(consensus::NodeId peer) const;
	// Checks a peer's record of this node. Fails with corrupt if it reveals a rollback that was not yet
	// known.
	[[nodiscard]] Result<> judge(consensus::NodeId peer, const consensus::Remembered &of_us);
	// Notes that a peer's hello was addressed to another raft id. A lagging peer does that briefly after
	// this node has rejoined. All peers keep doing it if the disk was rolled back to before the rejoin.
	void called_otherwise(consensus::NodeId peer, Instant now);
	[[nodiscard]] bool is_replaced(const std::vector<consensus::NodeId> &voters, Instant now) const;
	[[nodiscard]] bool is_called_otherwise(Instant now) const; // by any peer, for replaced_after
	// Returns the message filter that currently applies after a start.
	[[nodiscard]] consensus::Voice voice(const consensus::Configuration &members, bool is_late,
					     Instant now) const;

	void heard(consensus::NodeId peer, const consensus::Standing &told, Instant now);
	// An append or a heartbeat, which also older versions send.
	void note_leader(consensus::NodeId peer, consensus::Term term, Instant now);
	[[nodiscard]] std::vector<consensus::Present> present(Instant now) const;

	// Saves the changes that are due, or all of them if `at_end` is set.
	[[nodiscard]] Result<> save(Instant now, bool at_end,
				    const std::function<bool(consensus::NodeId)> &is_member);

private:
	struct Heard {
		consensus::Standing standing;
		Instant at;
	};
	void begin_life();
	void load_peer_states();
	void forget_locked(const std::string &why);

	const Parts parts_;
	const std::string peer_states_path_;
	mutable std::mutex mutex_; // guards the members below
	consensus::StartHistory start_history_;
	consensus::PeerStates peer_states_;
	std::map<consensus::NodeId, Heard> heard_; // members only
	std::set<consensus::NodeId> reporters_;
	struct Calls {
		Instant first, last;
	};
	static bool has_lasted(const Calls &calls, Instant now);
	std::map<consensus::NodeId, Calls> calls_; // hellos for another raft id; members only
	std::string fault_;
	std::atomic<bool> is_rolled_back_ = false; // fault_ is not empty
	bool has_changes_ = false, has_new_start_ = false;
	Instant saved_{};
};

} // namespace neuwerk::cluster
