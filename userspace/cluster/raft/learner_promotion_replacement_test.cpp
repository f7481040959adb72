// Tests how the vote of a lost machine passes to a new node at its address, or to a standby.
#include "cluster/raft/learner_promotion.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::MemberChange;
using consensus::NodeId;
using Change = std::vector<MemberChange>;
constexpr auto add_voter = MemberChange::Kind::add_voter;
constexpr auto add_learner = MemberChange::Kind::add_learner;
constexpr auto drop = MemberChange::Kind::remove;

namespace {

NodeRecord node(NodeId raft_id, NodeStatus status = NodeStatus::active)
{
	return {.node_id = text("n", raft_id),
		.raft_id = raft_id,
		.incarnation = 1,
		.role = Role::voter,
		.status = status,
		.endpoint = text("192.0.2.", raft_id, ":9600"),
		.public_key = {},
		.serial = {},
		.not_after_s = 0,
		.instance_id = {},
		.kid = {},
		.joined_ms = 0};
}

// Voters 1 (leads), 2 and 3, and learner 4, which has caught up; 3 is gone. Its records are in this order.
struct Three : Situation {
	Three()
	{
		status = {.self = 1, .role = consensus::Role::leader, .leader = 1, .last_index = 10};
		nodes = {node(1), node(2), node(3), node(4)};
		reachable = {1, 2, 4};
		status.configuration = {.voters = {1, 2, 3}, .learners = {4}};
		for (NodeId id = 1; id <= 4; id++)
			status.members.push_back({id, {.matched = 10, .next = 11}});
	}
	// 4 is 3's machine with an empty disk.
	void wipe()
	{
		nodes[3].status = NodeStatus::pending;
		nodes[3].endpoint = nodes[2].endpoint;
		nodes[3].replaces_raft_ids = {3};
	}
	[[nodiscard]] PromotionStep next(bool has_plan = false) const
	{
		return next_step(*this, 3, has_plan);
	}
};

} // namespace

TEST_CASE("a wiped machine takes its predecessor's vote in one change, and activation evicts that node")
{
	Three now;
	now.wipe();
	now.heard = {3}; // a moment ago
	CHECK(now.next().change.empty());
	CHECK_FALSE(now.next().activate); // as a standby it would lose its claim to the vote
	now.heard.clear();
	CHECK(now.next().change == Change{{add_voter, 4}, {drop, 3}});
	CHECK(now.next().words.starts_with("node n4 takes the place of node n3"));
	CHECK(now.next(true).change.empty());
	now.status.configuration = {.voters = {1, 2, 4}};
	const PromotionStep last = now.next();
	CHECK(last.activate == std::size_t{3});
	CHECK(last.evict == std::vector<std::size_t>{2});
	CHECK(last.spare.empty());
}

TEST_CASE("a predecessor without a vote is removed too, and passes on no vote")
{
	Three now;
	now.wipe();
	now.nodes.push_back(node(5));
	now.reachable.insert(5);
	now.status.configuration = {.voters = {1, 2, 5}, .learners = {3, 4}};
	CHECK(now.next().change == Change{{drop, 3}});
	now.status.configuration.learners = {4};
	CHECK(now.next().activate == std::size_t{3});
	CHECK(now.next().evict == std::vector<std::size_t>{2});
}

TEST_CASE("a machine that was wiped twice gets one vote, and both predecessors are removed")
{
	Three now;
	now.wipe();
	now.reachable.erase(4); // wiped again while it was catching up
	now.nodes.push_back(node(5, NodeStatus::pending));
	now.nodes[4].endpoint = now.nodes[2].endpoint;
	now.nodes[4].replaces_raft_ids = {3, 4};
	now.status.members.push_back({5, {.matched = 10, .next = 11}});
	now.reachable.insert(5);
	CHECK(now.next().change == Change{{add_learner, 5}});
	now.status.configuration.learners = {4, 5};
	CHECK(now.next().change == Change{{add_voter, 5}, {drop, 3}, {drop, 4}});
	now.status.configuration = {.voters = {1, 2, 5}};
	CHECK(now.next().activate == std::size_t{4}); // and the pending one is not added as a learner again
	CHECK(now.next().evict == std::vector<std::size_t>{2, 3});
}

TEST_CASE("of two joining nodes at one address, the reachable one is served")
{
	Three now;
	now.wipe();
	now.nodes.push_back(node(5, NodeStatus::pending));
	now.nodes[4].endpoint = now.nodes[2].endpoint;
	now.nodes[4].replaces_raft_ids = {3, 4};
	now.status.configuration.learners = {4, 5};
	now.heard = {4};
	CHECK(now.next().change == Change{{add_voter, 4}, {drop, 3}});
}

TEST_CASE("a node that has moved to another address is not replaced, and keeps its vote and raft id")
{
	Three now;
	now.wipe();
	now.nodes[2].endpoint = "192.0.2.33:9600";
	now.reachable.insert(3);
	now.heard = {1, 2, 3, 4};
	const PromotionStep step = now.next();
	CHECK(step.change.empty());
	CHECK(step.activate == std::size_t{3}); // it becomes a standby
	CHECK(step.evict.empty());
	CHECK(step.spare == std::vector<NodeId>{3});
}

TEST_CASE("a standby takes the vote of a lost voter, which becomes a standby")
{
	Three now;
	CHECK(now.next().change.empty());
	now.lost = {3};
	CHECK(now.next().change == Change{{add_voter, 4}, {add_learner, 3}});
	CHECK(now.next().words.starts_with(
		"node n4 (192.0.2.4:9600) votes instead of node n3 (192.0.2.3:9600)"));
	CHECK(now.next(true).change.empty()); // a plan is in progress
	now.status.configuration.outgoing = {1, 2, 3};
	CHECK(now.next().change.empty());

	now.status.configuration = {.voters = {1, 2, 4}, .learners = {3}};
	CHECK(now.next().change.empty());
	now.lost.clear();
	now.reachable.insert(3); // it is back, but no voter slot is free
	CHECK(now.next().change.empty());
	now.nodes[1].status = NodeStatus::removed;
	now.status.configuration.voters = {1, 4};
	CHECK(now.next().change == Change{{add_voter, 3}});
}

TEST_CASE("no vote goes to a standby that is not ready, from a voter that is, or without a majority")
{
	Three now;
	now.lost = {3};
	SUBCASE("it lacks too much")
	{
		now.status.last_index = 10 + caught_up_entries + 1;
	}
	SUBCASE("it is gone")
	{
		now.reachable.erase(4);
	}
	SUBCASE("it has not joined yet")
	{
		now.status.configuration.learners.clear();
	}
	SUBCASE("too few are left to agree")
	{
		now.reachable.erase(2);
	}
	SUBCASE("the voter is back")
	{
		now.reachable.insert(3);
	}
	SUBCASE("this node does not lead")
	{
		now.status.role = consensus::Role::follower;
	}
	CHECK(now.next().change.empty());
}

TEST_CASE("of two lost voters one is replaced at a time")
{
	Three now;
	now.nodes.push_back(node(5));
	now.nodes.push_back(node(6));
	now.status.configuration = {.voters = {1, 2, 3, 5, 6}, .learners = {4}};
	now.reachable = {1, 2, 6, 4};
	now.lost = {3, 5};
	CHECK(now.next().change == Change{{add_voter, 4}, {add_learner, 3}});
}
