// Decides how the leader promotes members: a node with a join ticket becomes a learner, catches up, then
// votes.
//
//   pending ─► add_learner ─► matched within `caught_up_entries` ─► add_voter
//           ─► in the configuration ─► active
//
// The tickets hold all the state, so any leader can continue. If the cluster already has the desired number
// of voters, the learner becomes an active standby. It is promoted when a voter is evicted or lost.
#pragma once

#include "cluster/pki/pki.h"
#include "store/consensus/consensus.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace neuwerk::cluster {

// A learner that lacks no more than this may vote.
inline constexpr consensus::Index caught_up_entries = 64;

// The leader's view: its Raft status, the node records, and the reachability of the members.
struct Situation {
	consensus::Status status;
	std::vector<NodeRecord> nodes;
	std::set<consensus::NodeId> reachable; // members with an open stream, and this node
	// From reachability.h. heard: members that have sent a message recently, or have not been watched for
	// long. lost: voters that have long been unreachable. due: the log index that every member that keeps
	// up has.
	std::set<consensus::NodeId> heard = {}, lost = {};
	consensus::Index due = 0;
	std::set<consensus::NodeId> set_back = {}; // report a disk rollback, and do not vote
	std::set<consensus::NodeId> unheard = {};  // just started, and may still report a rollback

	[[nodiscard]] const NodeRecord *find(std::string_view node_id) const; // null: none
	[[nodiscard]] const NodeRecord *find(consensus::NodeId raft_id) const;
	// Also finds a node by a raft id that it has replaced, unless that id has its own record.
	[[nodiscard]] const NodeRecord *find_any_life(consensus::NodeId raft_id) const;
	[[nodiscard]] bool has_caught_up(consensus::NodeId node) const; // and can be reached
	// Whether enough of `voters` are reachable to commit.
	[[nodiscard]] bool has_majority(const std::vector<consensus::NodeId> &voters) const;
};
[[nodiscard]] bool votes(const consensus::Configuration &members, consensus::NodeId node);
[[nodiscard]] bool learns(const consensus::Configuration &members, consensus::NodeId node);

// "node 4b8e… (192.0.2.2:9600)"
[[nodiscard]] std::string name_of_member(const Situation &now, consensus::NodeId member);

// The next action. There is only one at a time, because a membership change may be in progress.
struct PromotionStep {
	std::vector<consensus::MemberChange> change; // to propose; empty: none
	std::optional<std::size_t> activate;         // the index in `nodes` of the node to activate
	// With `activate`: the nodes to evict because it has their address, and the raft ids in its ticket to
	// keep.
	std::vector<std::size_t> evict = {};
	std::vector<consensus::NodeId> spare = {};
	std::string words = {}; // why a node loses its vote; empty: none does
};
// Pure. While an operator's plan is in progress, this only activates nodes that already vote.
[[nodiscard]] PromotionStep next_step(const Situation &now, std::size_t desired_voters, bool has_plan);

} // namespace neuwerk::cluster
