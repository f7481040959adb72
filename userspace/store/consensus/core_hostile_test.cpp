// A member that lies in every field: whatever it makes up, the core refuses it or lives with it.
//
// An abort of the core ends this program; the last line of its log, on standard error, says over what.
#include "store/consensus/core_cluster.h"

#include <doctest/doctest.h>

#include <array>
#include <random>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

// Makes up messages for node 1 whose numbers lie close to what it has, because there it may believe them.
class Liar {
public:
	Liar(std::uint64_t seed, CoreCluster &cluster) : random_(seed), cluster_(cluster) {}

	std::uint64_t below(std::uint64_t limit)
	{
		return random_() % limit;
	}

	Message message()
	{
		now_ = cluster_.core(1).status();
		Message made;
		made.kind = kinds[below(kinds.size())];
		const bool is_request =
			made.kind == MessageKind::propose || made.kind == MessageKind::read_index;
		made.from = 2 + below(3); // 4 may be no member
		made.to = 1;
		made.term = is_request && below(9) ? 0 : below(5) ? now_.hard.term : term();
		made.index = index();
		made.log_term = below(3) ? cluster_.disk(1).term_of(made.index).value_or(term()) : term();
		made.commit = index();
		made.commit_term = term();
		made.reject = below(3) == 0;
		made.reject_hint = index();
		made.request_snapshot = below(40) ? 0 : index();
		made.priority = below(40) ? 0 : -1;
		if (below(3) == 0)
			made.context = below(3) ? "read" : "CampaignTransfer";
		if (made.kind == MessageKind::append || made.kind == MessageKind::propose)
			add_entries(made);
		if (made.kind == MessageKind::snapshot || below(100) == 0)
			made.snapshot = snapshot();
		return made;
	}

private:
	// MsgPropose to MsgRequestPreVoteResponse of raft-rs, and what a node tells only itself.
	static constexpr std::array kinds = {
		MessageKind::propose,          MessageKind::append,
		MessageKind::append_response,  MessageKind::request_vote,
		MessageKind::heartbeat,        MessageKind::request_vote_response,
		MessageKind::snapshot,         MessageKind::heartbeat_response,
		MessageKind::transfer_leader,  MessageKind::timeout_now,
		MessageKind::read_index,       MessageKind::read_index_response,
		MessageKind::request_pre_vote, MessageKind::request_pre_vote_response,
		static_cast<MessageKind>(0),   static_cast<MessageKind>(11),
	};

	std::uint64_t near(std::uint64_t value)
	{
		if (below(50) == 0)
			return random_();
		return value + below(5) - std::min<std::uint64_t>(value, 2);
	}
	Index index()
	{
		const std::array around = {Index{0}, now_.last_index, now_.hard.commit,
					   cluster_.disk(1).first_index()};
		return near(around[below(around.size())]);
	}
	Term term()
	{
		return below(4) ? near(now_.hard.term) : below(now_.hard.term + 2);
	}
	void add_entries(Message &message)
	{
		// ConfChangeV2: leave; remove 1; remove 2; add 5; the last two together; nonsense.
		static const std::array<std::string, 6> changes = {
			"",
			std::string("\x12\x04\x08\x01\x10\x01", 6),
			std::string("\x12\x04\x08\x01\x10\x02", 6),
			std::string("\x12\x02\x10\x05", 4),
			std::string("\x12\x02\x10\x05\x12\x04\x08\x01\x10\x02", 10),
			"\xff",
		};
		Term its_term = message.log_term;
		for (std::uint64_t left = below(4); left > 0; left--) {
			its_term += below(2);
			LogEntry entry{its_term, message.index + 1 + message.entries.size(),
				       EntryKind::command, "command"};
			if (below(8) == 0) {
				entry.kind = EntryKind::configuration;
				entry.data = changes[below(changes.size())];
			}
			message.entries.push_back(entry);
		}
	}
	SnapshotInfo snapshot()
	{
		SnapshotInfo made{index(), term(), {}, "image"};
		made.configuration.voters =
			below(4) ? std::vector<NodeId>{1, 2, 3} : std::vector<NodeId>{2, 3};
		if (below(4) == 0) {
			made.configuration.outgoing = {1, 2};
			made.configuration.auto_leave = below(2) == 0;
		}
		if (below(6) == 0)
			made.configuration.learners = {below(2) ? NodeId{4} : NodeId{2}};
		return made;
	}

	std::mt19937_64 random_;
	CoreCluster &cluster_;
	CoreStatus now_;
};

// How many of the messages the core took.
int lie_to_a_node(std::uint64_t seed, int messages)
{
	CoreCluster cluster({1, 2, 3});
	Liar liar(seed, cluster);
	cluster.disk(1).tells_stderr = true;
	if (liar.below(2))
		CHECK(cluster.change(cluster.elect(), {{MemberChange::Kind::add_learner, 4}}) ==
		      Core::Outcome::accepted);
	for (std::uint64_t left = liar.below(9); left > 0; left--)
		CHECK(cluster.propose(cluster.elect(), "command") == Core::Outcome::accepted);
	if (liar.below(3) == 0)
		cluster.disk(1).compact();
	if (liar.below(2))
		cluster.cut_off = {2, 3};
	int taken = 0;
	for (; messages > 0; messages--) {
		taken += cluster.core(1).step(liar.message()) == Core::Outcome::accepted;
		cluster.settle();
		if (liar.below(10) == 0)
			cluster.tick(1);
		if (liar.below(40) == 0)
			cluster.tick(30); // an election timeout, perhaps
	}
	return taken;
}

} // namespace

TEST_CASE("whatever a member makes up, the core does not abort")
{
	constexpr int seeds = 500, messages = 300;
	int taken = 0;
	for (int seed = 1; seed <= seeds; seed++)
		taken += lie_to_a_node(static_cast<std::uint64_t>(seed), messages);
	CHECK(taken > seeds * messages / 4); // it does believe plausible lies
}
