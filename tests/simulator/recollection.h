// What a simulated member remembers of the others, and what it makes of what they remember of it.
//
// The rules are store/consensus/start_history.h and store/consensus/rollback_recovery.h; this does what
// userspace/cluster/raft does with them over real streams (rollback_detector.cpp, member_recovery.cpp): the
// files, the times, and who is there.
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

// How far a member has come, whatever the product makes of it: the simulator judges by this what may be
// forgotten.
struct Marks {
	std::uint64_t starts = 0;
	consensus::Term term = 0;
	consensus::Index commit = 0; // at least; on its disk
	consensus::Index last = 0;   // at most

	// Who has heard this of a member notices when it comes back from the copy.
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

	// A start: a new life, on the disk before anything is said.
	void begin(std::uint64_t mark, Instant now);

	// The first words between two processes: how this node stands, and what the peer remembers of it. Why
	// it must have forgotten something; "": nothing speaks for it, or it was known before.
	[[nodiscard]] std::string hear_memory(consensus::NodeId peer, const consensus::Standing &own,
					      const consensus::Remembered &remembered);
	[[nodiscard]] consensus::Remembered of(consensus::NodeId peer) const
	{
		return peer_states_.of(peer);
	}
	// Now and then, from a peer that has heard what this node remembers.
	void hear_standing(consensus::NodeId peer, const consensus::Standing &told, const Marks &marks,
			   Instant now);
	// For whom it speaks by now, after a start.
	void raise_voice(const consensus::Configuration &members, Instant now);
	// It found out otherwise.
	void forget();
	// Time goes by.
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
	// It has just found out: its process ends, and the next one knows from the start.
	[[nodiscard]] bool begins_anew() const
	{
		return is_rolled_back_ && !is_returning_;
	}
	// It has to go on as another member.
	[[nodiscard]] bool joins_anew() const
	{
		return joins_anew_;
	}
	// What it has heard of a member, as far as a death of its process leaves it.
	[[nodiscard]] Marks heard_for_good(consensus::NodeId peer) const
	{
		const auto found = kept_.find(peer);
		return found == kept_.end() ? Marks{} : found->second;
	}
	[[nodiscard]] const std::map<consensus::NodeId, Marks> &kept() const
	{
		return kept_;
	}
	// What goes with a copy of the disk.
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
	std::optional<consensus::WayBack> way_back_;
	consensus::Voice voice_;
	std::map<consensus::NodeId, Peer> peers_;
	std::set<consensus::NodeId> reporters_; // since the start
	std::map<consensus::NodeId, Marks> heard_, kept_;
	Instant begun_{}, saved_{};
	bool has_changes_ = false; // another life of somebody
	bool is_rolled_back_ = false, is_returning_ = false, joins_anew_ = false;
};

} // namespace neuwerk::simulator
