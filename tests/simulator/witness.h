// Watches a whole cluster and accuses it of the first thing that must never happen.
//
// The invariants of findings-consensus Part A §5, as far as they can be seen from outside the driver: what it
// says, what it applies, and what is still there after a restart.
#pragma once

#include "store/consensus/consensus.h"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::simulator {

using consensus::Configuration;
using consensus::Index;
using consensus::NodeId;
using consensus::Term;

class Witness {
public:
	// What is known of one machine.
	struct Member {
		Term term = 0;
		Index commit = 1, last = 0;     // of the last turn that ended
		std::map<Term, Index> accepted; // append responses
		std::map<Term, NodeId> votes;   // own and granted
		std::vector<Index> applied;     // in this turn, as far as nobody else did before
		bool died_in_turn = false;
		Index configured = 0; // the last change of the configuration that it applied
		bool was_leader = false;
		bool was_set_back = false; // it may have forgotten what others count on
	};

	// Keeps the first accusation.
	void accuse(std::string what);
	// What it says from now on does not count: something else judges.
	void go_blind()
	{
		is_blind_ = true;
	}
	void open_eyes()
	{
		is_blind_ = false;
	}
	[[nodiscard]] const std::string &accusation() const // "": none
	{
		return accusation_;
	}

	// The cluster begins with this configuration, at index 1.
	void on_bootstrap(const Configuration &configuration);
	// `run`: of the process, so that a restarted node is not the one before.
	void on_entry(NodeId node, const consensus::Entry &entry);
	void on_send(NodeId node, const consensus::Message &message);
	void on_image(NodeId node, const consensus::Image &image);
	void on_installed(NodeId node, const consensus::SnapshotInfo &snapshot,
			  const consensus::StateMachine &machine);
	void on_turn(NodeId node, std::uint64_t run, const consensus::Status &status,
		     const consensus::StateMachine &machine);
	// Of everything that is replicated, as of `index`.
	void on_digest(NodeId node, Index index, std::uint64_t digest);
	// in_turn: the crash before it struck within a turn, which may have become durable or not.
	void on_start(NodeId node, const consensus::Status &status, bool in_turn);
	// The process ended in the middle of a turn: what it last said may be more than is known of it here.
	void on_death_in_turn(NodeId node);
	void on_acknowledged(Index index);

	// What is known of a machine goes with copies of its disk.
	[[nodiscard]] Member member(NodeId node)
	{
		return members_[node];
	}
	void on_disk_replaced(NodeId node, Member copy);
	// Somebody else lives on from its disk.
	void on_double(NodeId node)
	{
		members_[node].was_set_back = true;
	}
	// It says of itself that it has forgotten something.
	void on_found_out(NodeId node, std::string_view why);
	// The vote of `voter` has reached the machine `candidate`, who asked for it.
	void on_vote_counted(NodeId voter, Term term, NodeId candidate);

	// A read that begins now must not be answered at an older index.
	[[nodiscard]] Index acknowledged() const
	{
		return acknowledged_;
	}
	[[nodiscard]] Index last_applied() const // by anybody
	{
		return entries_.empty() ? 1 : entries_.rbegin()->first;
	}
	// As of `index`, which somebody has applied.
	[[nodiscard]] const Configuration &configuration_at(Index index) const;
	[[nodiscard]] std::size_t elections() const
	{
		return leaders_.size();
	}

private:
	static constexpr Term unknown_term = UINT64_MAX;
	struct Fact { // about an index that somebody has applied
		Term term;
		std::string command;
		// The term in which somebody applied it: leaders of later ones have it. Not known before the
		// end of a turn.
		Term known_in = unknown_term;
	};
	void check_leader(NodeId node, std::uint64_t run, const consensus::Status &status, Member &member);
	void check_matched(NodeId node, const consensus::Status &status);
	void check_applied(NodeId node, std::string_view what, Index index, Term term,
			   const Configuration &configuration);

	std::string accusation_;
	bool is_blind_ = false;
	std::map<Index, Fact> entries_;
	std::map<Index, Configuration> configurations_;
	std::map<Index, std::pair<std::uint64_t, NodeId>> digests_; // and who said so first
	std::map<Term, std::pair<NodeId, std::uint64_t>> leaders_;
	std::map<NodeId, Member> members_;
	std::map<std::pair<NodeId, Term>, NodeId> counted_; // votes
	Index acknowledged_ = 0;
};

[[nodiscard]] std::string to_text(const Configuration &configuration); // "voters 1 2, learners 3"
[[nodiscard]] std::string to_text(const consensus::Message &message);

} // namespace neuwerk::simulator
