// What operators may ask about the voters, and the text of each refusal.
#include "cluster/raft/voter_requests.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::NodeId;

namespace {

// The last digits differ: node 3 is …003.
std::string uuid(NodeId raft_id)
{
	return text("00000000-0000-4000-8000-00000000000", raft_id);
}

// The same as a number: 0x00000000000040008000000000000003 for node 3.
std::string decimal(NodeId raft_id)
{
	return text("30224067827569414845235", raft_id + 2);
}

// Node 1 leads voters 1, 2, 3; 4 learns.
struct Desk {
	Situation now;
	std::optional<VoterPlan> standing;
	std::size_t min_voters = 3;

	Desk()
	{
		now.status.self = 1;
		now.status.role = consensus::Role::leader;
		now.status.configuration = {.voters = {1, 2, 3}, .learners = {4}};
		for (NodeId id = 1; id <= 4; id++) {
			now.nodes.push_back({.node_id = uuid(id),
					     .raft_id = id,
					     .incarnation = 1,
					     .role = Role::voter,
					     .status = NodeStatus::active,
					     .endpoint = text("192.0.2.", id, ":9600"),
					     .public_key = "key",
					     .serial = "5e",
					     .not_after_s = 1,
					     .instance_id = "i",
					     .kid = "k1",
					     .joined_ms = 1});
			now.reachable.insert(id);
		}
	}
	[[nodiscard]] VoterRequest request(bool force) const
	{
		return {now, standing, uuid(1), min_voters, force, "alice", 1'800'000'000'000};
	}
	[[nodiscard]] Result<VoterPlan> remove(const std::string &id, bool force = false) const
	{
		return plan_removal(request(force), id);
	}
	[[nodiscard]] Result<VoterPlan> replace(const std::vector<std::string> &ids, bool force = false) const
	{
		return plan_replacement(request(force), ids);
	}
};

void refuses(const Result<VoterPlan> &plan, ErrorKind kind, const std::string &what)
{
	REQUIRE_FALSE(plan);
	CHECK(plan.error().kind == kind);
	CHECK(plan.error().what == what);
}

constexpr auto invalid = ErrorKind::invalid_argument;

} // namespace

TEST_CASE("a removal refuses what is no id, nobody, itself and too few voters")
{
	Desk desk;
	refuses(desk.remove("fw-3"), invalid, "invalid node id: fw-3: neither a UUID nor a decimal number");
	refuses(desk.remove(""), invalid, "invalid node id: : neither a UUID nor a decimal number");
	refuses(desk.remove("77"), invalid, "node 77 is not a voter: no member has this id");
	refuses(desk.remove(uuid(7)), invalid,
		text("node ", uuid(7), " is not a voter: no member has this id"));
	refuses(desk.remove("1"), invalid, "self removal requires force=true");
	refuses(desk.remove("3"), invalid,
		"removal would violate min_voters safety: remaining=2, min_voters=3");
	desk.min_voters = 2;
	CHECK(desk.remove("3"));
	desk.now.nodes[2].status = NodeStatus::removed;
	refuses(desk.remove("3", true), invalid, "node 3 is not a voter: no member has this id");
	desk.now.status.configuration = {.voters = {1}};
	refuses(desk.remove("1", true), invalid, "removal would leave no voter: node 1 is the only one");
}

TEST_CASE("a removal takes a node by UUID, by its decimal or by raft id, and leaves the other voters")
{
	const Desk desk;
	for (const std::string &id : {uuid(3), decimal(3), std::string("3")}) {
		CAPTURE(id);
		const auto plan = desk.remove(id, true);
		REQUIRE(plan);
		CHECK(plan->kind == VoterPlan::Kind::remove);
		CHECK(plan->evict == std::vector{uuid(3)});
		CHECK(plan->why == "removed by alice, with force");
		CHECK(plan->started_ms == 1'800'000'000'000);
		CHECK(voters_after(desk.now, *plan) == std::vector{uuid(1), uuid(2)});
	}
	CHECK(voters_after(desk.now, desk.remove("1", true).value()) == std::vector{uuid(2), uuid(3)});
}

TEST_CASE("a caught-up standby takes the place of a voter that min_voters would not let go")
{
	Desk desk;
	desk.now.status.last_index = 10;
	desk.now.status.members = {{4, {.matched = 10, .next = 11}}};
	for (const bool force : {false, true}) {
		const auto plan = desk.remove("3", force);
		REQUIRE(plan);
		CHECK(plan->evict == std::vector{uuid(3)});
		CHECK(voters_after(desk.now, *plan) == std::vector{uuid(1), uuid(2), uuid(4)});
	}
	desk.min_voters = 2;
	CHECK(desk.remove("3")->voters.empty()); // the keeper's, afterwards
	desk.min_voters = 3;
	desk.now.reachable.erase(4);
	refuses(desk.remove("3"), invalid,
		"removal would violate min_voters safety: remaining=2, min_voters=3");
}

TEST_CASE("learners and nodes that were never members go without asking how many voters remain")
{
	Desk desk;
	CHECK(desk.remove("4"));
	desk.now.status.configuration.learners.clear();
	desk.now.nodes[3].status = NodeStatus::pending;
	CHECK(desk.remove("4"));
	desk.now.nodes[3].role = Role::data_plane;
	CHECK_FALSE(desk.remove("4"));
}

TEST_CASE("a replacement refuses what is no id, nobody, too few, too many and to leave its leader out")
{
	Desk desk;
	refuses(desk.replace({"1", "x"}), invalid,
		"invalid voter id: x: neither a UUID nor a decimal number");
	refuses(desk.replace({"1", "9"}), invalid,
		"invalid voter id: 9: no member has this id: join it first");
	refuses(desk.replace({"1", "2", uuid(2)}), invalid,
		"replacement would violate min_voters safety: voters=2, min_voters=3");
	refuses(desk.replace({"2", "3", "4"}), invalid, "self removal requires force=true");
	refuses(desk.replace({}, true), invalid, "replacement by 0 voters: there are 1 to 7");
	for (NodeId id = 5; id <= 8; id++) {
		NodeRecord node = desk.now.nodes[0];
		node.node_id = uuid(id);
		node.raft_id = id;
		desk.now.nodes.push_back(node);
	}
	refuses(desk.replace({"1", "2", "3", "4", "5", "6", "7", "8"}), invalid,
		"replacement by 8 voters: there are 1 to 7");
	const auto plan = desk.replace({"1", "2", "4"});
	REQUIRE(plan);
	CHECK(plan->voters == std::vector{uuid(1), uuid(2), uuid(4)});
	CHECK(plan->evict == std::vector{uuid(3)});
	CHECK(voters_after(desk.now, *plan) == plan->voters);
}

TEST_CASE("one change at a time; a plan that waits for a node ends when that is removed with force")
{
	Desk desk;
	desk.standing = desk.replace({"1", "2", "4"}).value();
	desk.now.reachable.erase(4);
	const std::string standing =
		text("membership_change_in_progress: voters become ", uuid(1), ", ", uuid(2), ", ", uuid(4),
		     ", removing ", uuid(3), " (alice, since 2027-01-15T08:00:00Z): waits for node ", uuid(4),
		     " (192.0.2.4:9600), which cannot be reached: start it, or remove it with force, which "
		     "ends this plan");
	refuses(desk.remove("3", true), ErrorKind::conflict, standing);
	refuses(desk.remove("2", true), ErrorKind::conflict, standing);
	refuses(desk.remove("4"), ErrorKind::conflict, standing);
	refuses(desk.replace({"1", "2", "3"}, true), ErrorKind::conflict, standing);
	const auto instead = desk.remove("4", true);
	REQUIRE(instead);
	CHECK(voters_after(desk.now, *instead) == std::vector{uuid(1), uuid(2), uuid(3)});
	desk.now.reachable.insert(4); // and does not catch up
	CHECK(desk.remove("4", true));
	desk.standing.reset();
	desk.now.status.configuration.outgoing = {1, 2};
	CHECK(desk.remove("4").error().kind == ErrorKind::conflict);
}

TEST_CASE("a removal that waits for a lost voter ends when that one is removed with force")
{
	Desk desk;
	desk.min_voters = 1;
	desk.standing = desk.remove("3").value();
	CHECK(desk.remove("2", true).error().kind == ErrorKind::conflict);
	desk.now.reachable.erase(2); // the leader alone is no majority of itself and node 2
	CHECK(desk.remove("2").error().kind == ErrorKind::conflict);
	const auto instead = desk.remove("2", true);
	REQUIRE(instead);
	CHECK(voters_after(desk.now, *instead) == std::vector{uuid(1), uuid(3)});
}

TEST_CASE("no force replaces a majority: neither of the voters of now nor of those that would be")
{
	Desk desk;
	desk.now.reachable = {1, 2, 4};
	CHECK(desk.remove("3", true));
	refuses(desk.remove("2", true), ErrorKind::unavailable,
		text("membership change: no majority: 2 of the 2 voters that would be have to agree, forced "
		     "or "
		     "not, and 1 can be reached: start ",
		     uuid(3), " first"));
	desk.now.status.configuration = {.voters = {1, 3}};
	refuses(desk.remove("3", true), ErrorKind::unavailable,
		text("membership change: no majority: 2 of the 2 voters have to agree, forced or not, and 1 "
		     "can be reached: start ",
		     uuid(3), " first"));
}

TEST_CASE("a voter under its former raft id is named, counted and removed as the node that it is")
{
	Desk desk;
	desk.now.nodes[2].raft_id = 33;
	desk.now.nodes[2].replaces_raft_ids = {3};
	desk.now.nodes[2].status = NodeStatus::pending;
	CHECK(desk.remove("33").error().what.starts_with("removal would violate min_voters"));
	CHECK(voters_after(desk.now, desk.remove("4").value()) == std::vector{uuid(1), uuid(2), uuid(3)});
	CHECK(target_of(desk.now, desk.remove("33", true).value()) == std::vector<NodeId>{1, 2});
}
