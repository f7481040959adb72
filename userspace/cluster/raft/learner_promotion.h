// The leader's duty towards the members: who has a join ticket becomes a learner, catches up, then votes.
//
//   pending ─► add_learner ─► matched within `caught_up_entries` ─► add_voter ─► in the configuration ─►
//   active
//
// The tickets are the plan: whoever leads looks at them and goes on (spec/cluster.md §3.4.6). A learner that
// finds as many voters as are desired is a standby: active, and promoted when a voter was evicted or is lost.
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

// What whoever leads knows: its own standing, the records and who answers.
struct Situation {
	consensus::Status status;
	std::vector<NodeRecord> nodes;
	std::set<consensus::NodeId> reachable; // a stream to them stands; and this node
	// What attendance.h knows. heard: of them something came lately, or they are not watched for long.
	// lost: voters that were not reached for long. due: what the log of whoever keeps up has.
	std::set<consensus::NodeId> heard = {}, lost = {};
	consensus::Index due = 0;
	std::set<consensus::NodeId> set_back = {}; // say that they have forgotten: they vote for nobody
	std::set<consensus::NodeId> unheard = {};  // just started: they may yet say so

	[[nodiscard]] const NodeRecord *find(std::string_view node_id) const; // null: none
	[[nodiscard]] const NodeRecord *find(consensus::NodeId raft_id) const;
	// A former life counts as its node, unless a record of its own names it.
	[[nodiscard]] const NodeRecord *find_any_life(consensus::NodeId raft_id) const;
	[[nodiscard]] bool has_caught_up(consensus::NodeId node) const; // and can be reached
	// Of `voters` so many can be reached that they can commit.
	[[nodiscard]] bool has_majority(const std::vector<consensus::NodeId> &voters) const;
};
[[nodiscard]] bool votes(const consensus::Configuration &members, consensus::NodeId node);
[[nodiscard]] bool learns(const consensus::Configuration &members, consensus::NodeId node);

// "node 4b8e… (192.0.2.2:9600)"
[[nodiscard]] std::string name_of_member(const Situation &now, consensus::NodeId member);

// What to do next; one thing at a time, since a change of the members may be under way. Pure.
struct PromotionStep {
	std::vector<consensus::MemberChange> change; // to propose; empty: none
	std::optional<std::size_t> activate;         // whose ticket is used up: its place in `nodes`
	// With it: nodes whose address it has, which go, and raft ids in its ticket that stay.
	std::vector<std::size_t> evict = {};
	std::vector<consensus::NodeId> spare = {};
	std::string words = {}; // why somebody loses a vote; empty: nobody does
};
// While a plan of an operator stands, tickets of voters are used up and nothing else happens.
[[nodiscard]] PromotionStep next_step(const Situation &now, std::size_t desired_voters, bool has_plan);

} // namespace neuwerk::cluster
