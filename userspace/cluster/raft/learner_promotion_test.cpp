// Tests the leader's automatic steps for join tickets, learners and standbys.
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
constexpr std::size_t wanted = 3; // voters

namespace {

NodeRecord node(NodeId raft_id, NodeStatus status)
{
	return {.node_id = text("n", raft_id),
		.raft_id = raft_id,
		.incarnation = 1,
		.role = Role::voter,
		.status = status,
		.endpoint = {},
		.public_key = {},
		.serial = {},
		.not_after_s = 0,
		.instance_id = {},
		.kid = {},
		.joined_ms = 0};
}

} // namespace

TEST_CASE("a pending node becomes a learner, then replaces its predecessor as a voter, then is active")
{
	Situation now{.status = {.self = 1, .role = consensus::Role::leader, .last_index = 1000},
		      .nodes = {node(9, NodeStatus::pending)},
		      .reachable = {1, 9}};
	now.nodes[0].replaces_raft_ids = {4};
	now.status.configuration.voters = {1, 4};
	const auto change = [&] { return next_step(now, wanted, false).change; };
	CHECK(change() == Change{{add_learner, 9}});
	now.status.configuration.learners = {9};
	now.status.members = {{9, {.matched = 10, .next = 11}}};
	CHECK(change().empty()); // it lacks too much
	now.status.members[0].progress.matched = 0;
	now.status.last_index = 20;
	CHECK(change().empty()); // it has never replied
	now.status.last_index = 1000;
	now.status.members[0].progress.matched = 1000 - caught_up_entries - 1;
	CHECK(change().empty());
	now.status.members[0].progress.matched++;
	CHECK(change() == Change{{add_voter, 9}, {drop, 4}});
	now.reachable = {1};
	CHECK(change().empty());
	now.status.configuration.outgoing = {1, 4};
	now.reachable = {1, 9};
	CHECK(change().empty());                                        // one change at a time
	now.status.configuration = {.voters = {1, 9}, .learners = {4}}; // by a plan
	CHECK(change() == Change{{drop, 4}});
	CHECK_FALSE(next_step(now, wanted, false).activate);
	now.status.configuration = {.voters = {1, 9}};
	CHECK(next_step(now, wanted, false).activate == std::size_t{0});
	now.status.role = consensus::Role::follower;
	CHECK_FALSE(next_step(now, wanted, false).activate);
}

TEST_CASE("an evicted node leaves the configuration; an active node outside it has to join")
{
	Situation now{.status = {.self = 1, .role = consensus::Role::leader},
		      .nodes = {node(9, NodeStatus::removed), node(8, NodeStatus::active)},
		      .reachable = {1, 8, 9}};
	now.status.configuration = {.voters = {1, 9}};
	CHECK(next_step(now, wanted, false).change == Change{{drop, 9}});
	CHECK(next_step(now, wanted, true).change.empty());
	now.status.configuration = {.voters = {1}};
	CHECK(next_step(now, wanted, false).change.empty());
	now.status.configuration = {.voters = {1}, .learners = {9}};
	CHECK(next_step(now, wanted, false).change == Change{{drop, 9}});
}

TEST_CASE("a fourth node is a standby, and votes once one of three was evicted")
{
	Situation now{.status = {.self = 1, .role = consensus::Role::leader, .last_index = 10},
		      .nodes = {node(3, NodeStatus::active), node(4, NodeStatus::pending)},
		      .reachable = {1, 4}};
	now.status.configuration = {.voters = {1, 2, 3}, .learners = {4}};
	now.status.members = {{4, {.matched = 10, .next = 11}}};
	CHECK(next_step(now, wanted, false).change.empty());
	CHECK(next_step(now, wanted, false).activate == std::size_t{1});
	now.nodes[1].status = NodeStatus::active;
	CHECK(next_step(now, wanted, false).change.empty());
	CHECK(next_step(now, wanted + 1, false).change == Change{{add_voter, 4}});
	now.nodes[0].status = NodeStatus::removed;
	now.status.configuration.voters = {1, 2};
	CHECK(next_step(now, wanted, false).change == Change{{add_voter, 4}});
}

TEST_CASE("a node that lost its disk votes again, even if there are more voters than desired")
{
	Situation now{.status = {.self = 1, .role = consensus::Role::leader, .last_index = 10},
		      .nodes = {node(9, NodeStatus::pending)},
		      .reachable = {1, 9}};
	now.nodes[0].replaces_raft_ids = {5};
	now.status.configuration = {.voters = {1, 2, 3, 4, 5}, .learners = {9}};
	now.status.members = {{9, {.matched = 10, .next = 11}}};
	CHECK(next_step(now, wanted, false).change == Change{{add_voter, 9}, {drop, 5}});
}

TEST_CASE("the leader promotes up to the desired number of voters; further nodes wait as standbys")
{
	Situation now;
	const auto next = [&now](bool has_plan) { return next_step(now, voter_limit_count, has_plan); };
	now.status.self = 1;
	now.status.role = consensus::Role::leader;
	now.status.last_index = 10;
	for (NodeId id = 1; id <= 8; id++) {
		now.nodes.push_back(node(id, id < 7 ? NodeStatus::active : NodeStatus::pending));
		now.reachable.insert(id);
		now.status.members.push_back({id, {.matched = 10, .next = 11}});
	}
	now.status.configuration = {.voters = {1, 2, 3, 4, 5, 6}, .learners = {7, 8}};
	CHECK(next(false).change == Change{{add_voter, 7}});
	CHECK(next(true).change.empty()); // a plan is in progress
	now.reachable.erase(7);
	CHECK(next(false).change == Change{{add_voter, 8}}); // an unreachable node is skipped
	now.reachable.insert(7);
	now.status.configuration = {.voters = {1, 2, 3, 4, 5, 6, 7}, .learners = {8}};
	CHECK(next(true).activate == std::size_t{6});
	now.nodes[6].status = NodeStatus::active;
	CHECK(next(false).change.empty());
	CHECK(next(false).activate == std::size_t{7});
	now.nodes[7].replaces_raft_ids = {20}; // also a learner
	now.status.configuration.learners = {8, 20};
	CHECK(next(false).change == Change{{drop, 20}});
	CHECK_FALSE(next(false).activate);
	now.nodes[7].status = NodeStatus::active;
	now.status.configuration.learners = {8};
	CHECK_FALSE(next(false).activate);
	now.nodes[7].replaces_raft_ids = {2}; // it replaces its predecessor
	CHECK(next(false).change == Change{{add_voter, 8}, {drop, 2}});
	now.nodes[7].replaces_raft_ids.clear();
	now.nodes[2].status = NodeStatus::removed; // evicted
	now.status.configuration.voters = {1, 2, 4, 5, 6, 7};
	CHECK(next(false).change == Change{{add_voter, 8}});
}
