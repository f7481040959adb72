// Tests the failure tolerance, which must hold whichever voter fails next.
#include "cluster/raft/failure_tolerance.h"

#include "base/text.h"

#include <doctest/doctest.h>

#include <initializer_list>

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::NodeId;

namespace {

// Returns `count` reachable, up-to-date voters. Node 1 leads.
Situation voters(NodeId count)
{
	Situation now;
	now.status = {.self = 1,
		      .role = consensus::Role::leader,
		      .leader = 1,
		      .term = 7,
		      .last_index = 100,
		      .accepts_writes = true};
	now.due = 100;
	for (NodeId id = 1; id <= count; id++) {
		now.nodes.push_back({.node_id = text("n", id),
				     .raft_id = id,
				     .incarnation = 1,
				     .role = Role::voter,
				     .status = NodeStatus::active,
				     .endpoint = text("h", id, ":9600"),
				     .public_key = {},
				     .serial = {},
				     .not_after_s = 0,
				     .instance_id = {},
				     .kid = {},
				     .joined_ms = 0});
		now.status.configuration.voters.push_back(id);
		now.status.members.push_back({id, {.matched = 100, .next = 101}});
		now.reachable.insert(id);
	}
	return now;
}

Situation without(Situation now, std::initializer_list<NodeId> gone)
{
	for (const NodeId id : gone)
		now.reachable.erase(id);
	return now;
}

} // namespace

TEST_CASE("the failure tolerance is the number of available voters beyond a majority")
{
	const std::size_t whole[] = {0, 0, 0, 1, 1, 2, 2, 3}; // by the number of voters
	for (NodeId count = 1; count < std::size(whole); count++) {
		CAPTURE(count);
		CHECK(failure_tolerance_of(voters(count)).losses == whole[count]);
		CHECK(failure_tolerance_of(voters(count)).warning.empty() == (whole[count] != 0));
	}
	CHECK(failure_tolerance_of(without(voters(3), {3})).losses == 0);
	CHECK(failure_tolerance_of(without(voters(4), {3})).losses == 0);
	CHECK(failure_tolerance_of(without(voters(5), {3})).losses == 1);
	CHECK(failure_tolerance_of(without(voters(5), {3, 4})).losses == 0);
	CHECK(failure_tolerance_of(without(voters(5), {2, 3, 4})).losses == 0);
}

TEST_CASE("with zero tolerance, the warning says which voters are missing and why")
{
	CHECK(failure_tolerance_of(without(voters(3), {3})).warning ==
	      "one more loss stops writes: node n3 (h3:9600) votes and is gone");
	Situation now = without(voters(4), {3});
	now.status.members[3].progress.matched = 99;
	CHECK(failure_tolerance_of(now).warning ==
	      "one more loss stops writes: node n3 (h3:9600) votes and is gone; node n4 "
	      "(h4:9600) votes and has not caught up");
	CHECK(failure_tolerance_of(voters(1)).warning == "one more loss stops writes: no other node votes");
	CHECK(failure_tolerance_of(voters(2)).warning ==
	      "one more loss stops writes: both voters are needed");
}

TEST_CASE("standbys, lagging voters and voters that accept no writes do not count")
{
	Situation now = voters(3);
	SUBCASE("a standby in place of a voter")
	{
		now = without(voters(4), {3});
		now.status.configuration = {.voters = {1, 2, 3}, .learners = {4}};
	}
	SUBCASE("one that lags")
	{
		now.status.members[1].progress.matched = 99;
	}
	SUBCASE("one that has not replied to this leader yet")
	{
		now.due = 0;
		now.status.members[1].progress.matched = 0;
	}
	SUBCASE("this node's disk is full")
	{
		now.status.accepts_writes = false;
		now.status.detail = "storage full";
	}
	SUBCASE("a voter without a record")
	{
		now.status.configuration.voters = {1, 2, 9};
	}
	SUBCASE("while the voters change both sets count")
	{
		now.status.configuration.outgoing = {1, 8, 9};
	}
	CHECK(failure_tolerance_of(now).losses == 0);
	CHECK(failure_tolerance_of(now).warning.starts_with("one more loss stops writes: "));
}

TEST_CASE("without a leader the tolerance is zero, however many voters are reachable")
{
	Situation now = voters(3);
	now.status.role = consensus::Role::follower;
	CHECK(failure_tolerance_of(now).losses == 1); // by the links alone
	now.status.leader = 0;
	CHECK(failure_tolerance_of(now) == Margin{0, "there is no leader, so writes are refused"});
	CHECK(failure_tolerance_of(without(now, {2, 3})).warning ==
	      "there is no leader, so writes are refused: node n2 (h2:9600) votes and is gone; node n3 "
	      "(h3:9600) votes and is gone");
}

TEST_CASE("the published tolerance survives a round trip, and an invalid record is refused")
{
	const ToldMargin told{.leader = UINT64_MAX, .term = 7, .margin = {0, "one \"more\""}};
	const auto read = told_margin_of({.key = std::string(key::margin), .value = to_json(told)});
	REQUIRE(read);
	CHECK(read->leader == told.leader);
	CHECK(read->term == told.term);
	CHECK(read->margin == told.margin);
	CHECK_FALSE(told_margin_of({.key = std::string(key::margin), .value = "{}"}));
}

TEST_CASE("a rolled-back voter does not count, although it answers and its log was complete")
{
	Situation now = voters(3);
	now.set_back = {3};
	CHECK(failure_tolerance_of(now).losses == 0);
	CHECK(failure_tolerance_of(now).warning.ends_with(
		"votes and was set back to an older state of its disk"));
}

TEST_CASE("a voter that has just started does not count by its earlier progress")
{
	Situation now = voters(3);
	now.unheard = {3};
	CHECK(failure_tolerance_of(now).warning ==
	      "one more loss stops writes: node n3 (h3:9600) votes and has just started");
}
