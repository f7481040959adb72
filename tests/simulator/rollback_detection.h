// Detects and recovers from a disk rollback of a simulated member.
//
// The rules come from store/consensus. This class supplies the files, timers and peer reachability that
// userspace/cluster/raft supplies in the product.
#pragma once

#include "base/clock.h"
#include "store/consensus/rollback_recovery.h"
#include "powerloss/power_disk.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace neuwerk::simulator {

// A member's progress, tracked independently of the product. It decides which rollbacks are permitted.
struct Marks {
	std::uint64_t starts = 0;
	consensus::Term term = 0;
	consensus::Index commit = 0; // at least; on its disk
	consensus::Index last = 0;   // at most

	// Whether a peer that has seen this progress detects a restart from the copy.
	[[nodiscard]] bool exposes(const Marks &copy) const
	{
		return starts > copy.starts || term > copy.term || commit > copy.last;
	}
};

class Recollection {
public:
	Recollection(powerloss::PowerDisk &disk, consensus::NodeId self, Duration election_timeout)
	    : disk_(disk), self_(self), election_timeout_(election_timeout)
	{
	}

	// Stores a new start id before any message is sent.
	void begin(std::uint64_t mark, Instant now);

	// Compares this node's Raft state with the peer's record of it, during the handshake. Returns the
	// evidence of a rollback, or "" if there is none or the rollback is already known.
	[[nodiscard]] std::string hear_memory(consensus::NodeId peer, const consensus::Standing &own,
					      const consensus::Remembered &remembered);
	[[nodiscard]] consensus::Remembered of(consensus::NodeId peer) const
	{
		return peer_states_.of(peer);
	}
	// Records the state that a peer reports periodically after the handshake.
	void hear_standing(consensus::NodeId peer, const consensus::Standing &told, const Marks &marks,
			   Instant now);
	// Widens the message filter after a start.
	void raise_voice(const consensus::Configuration &members, Instant now);
	// Records a rollback that was detected in another way.
	void forget();
	// Does the periodic work.
	void look(const consensus::Standing &own, const consensus::Configuration &members, Instant now);

	[[nodiscard]] const consensus::Voice &voice() const
	{
		return voice_;
	}
	[[nodiscard]] consensus::StartId life() const
	{
		return start_history_.newest();
	}
	[[nodiscard]] bool has_forgotten() const
	{
		return is_rolled_back_;
	}
	// Whether the rollback has just been detected. The process then ends, and the next one recovers.
	[[nodiscard]] bool begins_anew() const
	{
		return is_rolled_back_ && !is_returning_;
	}
	// Whether the node must rejoin under a new id.
	[[nodiscard]] bool must_rejoin() const
	{
		return must_rejoin_;
	}
	// Returns the progress of a peer that this node has saved to disk.
	[[nodiscard]] Marks saved_marks_of(consensus::NodeId peer) const
	{
		const auto found = kept_.find(peer);
		return found == kept_.end() ? Marks{} : found->second;
	}
	[[nodiscard]] const std::map<consensus::NodeId, Marks> &kept() const
	{
		return kept_;
	}
	// Restores the saved progress that belongs to a disk copy.
	void keep(std::map<consensus::NodeId, Marks> kept)
	{
		kept_ = std::move(kept);
	}

private:
	struct Peer {
		consensus::Standing standing;
		Instant heard{};
	};
	[[nodiscard]] std::vector<consensus::Present> present(Instant now) const;
	void save_memories(Instant now);

	powerloss::PowerDisk &disk_;
	const consensus::NodeId self_;
	const Duration election_timeout_;
	consensus::StartHistory start_history_;
	consensus::PeerStates peer_states_;
	std::optional<consensus::WayBack> recovery_;
	consensus::Voice voice_;
	std::map<consensus::NodeId, Peer> peers_;
	std::set<consensus::NodeId> checked_by_; // the peers that have checked this node since its start
	std::map<consensus::NodeId, Marks> heard_, kept_;
	Instant begun_{}, saved_{};
	bool has_new_start_ = false; // A peer has a new start id.
	bool is_rolled_back_ = false, is_returning_ = false, must_rejoin_ = false;
};

} // namespace neuwerk::simulator
