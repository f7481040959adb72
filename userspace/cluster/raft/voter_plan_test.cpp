// The plan of voters: each step from what the leader sees, and whole runs in which leaders die.
#include "cluster/raft/voter_plan.h"

#include "base/text.h"
#include "cluster/pki/fake_leader_records.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::Configuration;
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
		.public_key = "key",
		.serial = text("5e", raft_id),
		.not_after_s = 2'000'000'000,
		.instance_id = "i",
		.kid = "k1",
		.joined_ms = 1};
}

VoterPlan replacement(std::vector<std::string> voters, std::vector<std::string> evict)
{
	return {.kind = VoterPlan::Kind::replace,
		.voters = std::move(voters),
		.evict = std::move(evict),
		.actor = "alice",
		.started_ms = 1'800'000'000'000,
		.why = "replaced by alice"};
}

VoterPlan removal(std::string id, std::vector<std::string> standby = {})
{
	return {.kind = VoterPlan::Kind::remove,
		.voters = std::move(standby),
		.evict = {std::move(id)},
		.actor = "alice",
		.started_ms = 1'800'000'000'000,
		.why = "removed by alice"};
}

// Node 1 leads voters 1, 2, 3; all five are known, reachable and up to date.
Situation three_of_five()
{
	Situation now;
	now.status.self = 1;
	now.status.role = consensus::Role::leader;
	now.status.last_index = 1000;
	now.status.configuration = {.voters = {1, 2, 3}, .learners = {4, 5}};
	for (NodeId id = 1; id <= 5; id++) {
		now.nodes.push_back(node(id));
		now.reachable.insert(id);
		now.status.members.push_back({id, {.matched = 1000, .next = 1001}});
	}
	return now;
}

} // namespace

TEST_CASE("a plan survives its record, and words tell who asked, when and for what")
{
	const VoterPlan plan = replacement({"n1", "n4"}, {"n2"});
	const auto read = voter_plan_of({.key = std::string(key::plan), .value = to_json(plan)});
	REQUIRE(read);
	CHECK(read->kind == VoterPlan::Kind::replace);
	CHECK(read->voters == plan.voters);
	CHECK(read->evict == plan.evict);
	CHECK(read->why == plan.why);
	CHECK(in_words(*read) == "voters become n1, n4, removing n2 (alice, since 2027-01-15T08:00:00Z)");
	CHECK(in_words(removal("n3")) == "remove node n3 (alice, since 2027-01-15T08:00:00Z)");
	CHECK(in_words(removal("n3", {"n4"})) ==
	      "remove node n3, replaced by n4 (alice, since 2027-01-15T08:00:00Z)");
	for (const char *value : {"{}", "x",
				  R"({"kind":"dance","voters":["a"],"evict":[],"actor":"",)"
				  R"("started_ms":1,"why":""})"})
		CHECK(voter_plan_of({.key = "cluster/plan", .value = value}).error().kind ==
		      ErrorKind::corrupt);
}

TEST_CASE("who is missing learns first, then catches up, then one joint change makes the new voters")
{
	Situation now = three_of_five();
	const VoterPlan plan = replacement({"n1", "n4", "n5"}, {"n2", "n3"});
	CHECK(next_step(now, plan).change == Change{{add_voter, 4}, {add_voter, 5}, {drop, 2}, {drop, 3}});
	now.status.configuration.learners = {5};
	CHECK(next_step(now, plan).change == Change{{add_learner, 4}});
	now.status.configuration.learners = {4, 5};
	now.status.members[3].progress.matched = 900;
	CHECK(next_step(now, plan).kind == PlanStep::Kind::wait);
	CHECK(next_step(now, plan).words == "waits for node n4 (192.0.2.4:9600) to catch up");
	now.status.members[3].progress.matched = 1000;
	now.reachable.erase(4);
	CHECK(next_step(now, plan).words.find("cannot be reached: start it, or remove it with force") !=
	      std::string::npos);
	now.reachable.insert(4);
	now.status.configuration.outgoing = {1, 2, 3};
	CHECK(next_step(now, plan).kind == PlanStep::Kind::wait);
	now.status.configuration = {.voters = {1, 4, 5}};
	CHECK(next_step(now, plan).kind == PlanStep::Kind::finish);
	now.status.role = consensus::Role::follower;
	CHECK(next_step(now, plan).kind == PlanStep::Kind::wait);
}

TEST_CASE("a leader that goes hands over to the furthest who stays; where nobody stays, one votes first")
{
	Situation now = three_of_five();
	now.status.members[1].progress.matched = 990;
	const VoterPlan plan = replacement({"n2", "n3", "n4"}, {"n1"});
	CHECK(next_step(now, plan).kind == PlanStep::Kind::transfer);
	CHECK(next_step(now, plan).heir == 3);
	now.reachable.erase(3);
	CHECK(next_step(now, plan).heir == 2);

	const VoterPlan all_new = replacement({"n4", "n5"}, {"n1", "n2", "n3"});
	CHECK(next_step(now, all_new).change == Change{{add_voter, 4}});
	now.status.configuration = {.voters = {1, 2, 3, 4}, .learners = {5}};
	CHECK(next_step(now, all_new).heir == 4);
}

TEST_CASE("no change is proposed that would leave the new voters without a majority")
{
	Situation now = three_of_five();
	now.reachable = {1, 2};
	CHECK(next_step(now, removal("n3")).change == Change{{drop, 3}});
	CHECK(next_step(now, removal("n2")).kind == PlanStep::Kind::wait); // 1 and 3 would be left
	now.status.configuration = {.voters = {1}};
	CHECK(next_step(now, removal("n1")).kind == PlanStep::Kind::wait);
}

TEST_CASE("a removal takes every life of a node, learners too, and nobody else")
{
	Situation now = three_of_five();
	CHECK(next_step(now, removal("n4")).change == Change{{drop, 4}});
	now.nodes[3].replaces_raft_ids = {3}; // n4 joined anew and used to be voter 3
	now.nodes[2].raft_id = 30;
	CHECK(next_step(now, removal("n4")).change == Change{{drop, 3}, {drop, 4}});
	now.nodes[3].status = NodeStatus::pending;
	now.status.configuration = {.voters = {1, 2}};
	CHECK(next_step(now, removal("n4")).kind == PlanStep::Kind::finish); // it was never there
}

TEST_CASE("a standby that joined anew while it took a place votes once, under its new raft id")
{
	Situation now = three_of_five();
	CHECK(next_step(now, removal("n3", {"n4"})).change == Change{{add_voter, 4}, {drop, 3}});
	now.status.configuration = {.voters = {1, 2, 4}, .learners = {6}};
	now.nodes[3].raft_id = 6;
	now.nodes[3].replaces_raft_ids = {4};
	CHECK(target_of(now, removal("n3", {"n4"})) == std::vector<NodeId>{1, 2, 6});
}

TEST_CASE("who came to vote while a replacement stood becomes a standby; former lives just go")
{
	Situation now = three_of_five();
	now.status.configuration = {.voters = {1, 2, 3, 5, 9}, .learners = {4}};
	CHECK(next_step(now, replacement({"n1", "n2", "n4"}, {"n3"})).change ==
	      Change{{add_voter, 4}, {drop, 3}, {add_learner, 5}, {drop, 9}});
}

namespace {

// A cluster as its leaders see it: changes are proposed, then apply or are lost with the leader; learners
// catch up a step later.
class Model {
public:
	static constexpr consensus::Index last_index = 1000;
	FakeLeaderRecords records;
	Configuration members;
	std::set<NodeId> alive;
	NodeId leader = 0;
	std::set<NodeId> up_to_date;
	std::optional<Change> pending;
	bool elects_last = false;

	explicit Model(Configuration configuration, std::size_t node_count)
	    : members(std::move(configuration))
	{
		for (NodeId id = 1; id <= node_count; id++) {
			put(node_key(node(id).node_id), to_json(node(id)));
			alive.insert(id);
		}
		for (const NodeId voter : members.voters)
			up_to_date.insert(voter);
	}
	void put(const std::string &key, const std::string &value)
	{
		REQUIRE(records.write({{state::put(key, value)}, "test"}));
	}

	[[nodiscard]] bool has_plan() const
	{
		return records.records.contains(key::plan);
	}
	// False: nothing can happen any more.
	bool step()
	{
		if (leader == 0 || !alive.contains(leader) || !members.votes(leader))
			return elect();
		if (pending)
			return has_majorities() && apply(*std::exchange(pending, std::nullopt));
		if (!members.outgoing.empty())
			return has_majorities() && leave();
		if (catch_up())
			return true;
		return has_plan() && go_on();
	}
	void kill_leader(bool loses_pending)
	{
		alive.erase(leader);
		leader = 0;
		if (loses_pending)
			pending.reset();
	}
	[[nodiscard]] bool has_majorities() const
	{
		return has_majority(members.voters) &&
		       (members.outgoing.empty() || has_majority(members.outgoing));
	}

private:
	[[nodiscard]] bool has_majority(const std::vector<NodeId> &voters) const
	{
		const auto up = std::ranges::count_if(voters, [&](NodeId id) { return alive.contains(id); });
		return static_cast<std::size_t>(up) > voters.size() / 2;
	}
	bool elect()
	{
		leader = 0;
		for (const NodeId id : alive)
			if (members.votes(id) && up_to_date.contains(id) && (leader == 0 || elects_last))
				leader = id;
		return leader != 0 && has_majorities();
	}
	bool catch_up()
	{
		const std::size_t before = up_to_date.size();
		for (const NodeId id : alive)
			if (members.holds(id))
				up_to_date.insert(id);
		return up_to_date.size() != before;
	}
	bool leave()
	{
		members.outgoing.clear();
		for (const NodeId id : std::exchange(members.learners_next, {}))
			members.learners.push_back(id);
		return true;
	}
	bool apply(const Change &change)
	{
		const std::vector<NodeId> before = members.voters;
		for (const auto &[kind, id] : change) {
			const bool voted = std::erase(members.voters, id) != 0;
			std::erase(members.learners, id);
			if (kind == add_voter)
				members.voters.push_back(id);
			if (kind == add_learner)
				(voted ? members.learners_next : members.learners).push_back(id);
		}
		std::ranges::sort(members.voters);
		if (change.size() > 1)
			members.outgoing = before;
		return true;
	}
	[[nodiscard]] Situation situation()
	{
		Situation now;
		now.status.self = now.status.leader = leader;
		now.status.role = consensus::Role::leader;
		now.status.last_index = last_index;
		now.status.configuration = members;
		now.nodes = node_records_of(*records.list(key::nodes)).value();
		now.reachable = alive;
		for (const auto *list : {&members.voters, &members.learners})
			for (const NodeId id : *list)
				now.status.members.push_back(
					{id, {.matched = up_to_date.contains(id) ? last_index : 0}});
		return now;
	}
	bool go_on()
	{
		const state::Record record = records.records.find(key::plan)->second;
		const PlanStep next = next_step(situation(), voter_plan_of(record).value());
		switch (next.kind) {
		case PlanStep::Kind::wait:
			return false;
		case PlanStep::Kind::change:
			pending = next.change;
			return true;
		case PlanStep::Kind::transfer:
			leader = next.heir;
			return true;
		case PlanStep::Kind::finish:
			break;
		}
		const auto end = plan_completion(record, *records.list(key::nodes), 5);
		REQUIRE(end);
		return bool(records.write({*end, "test"}));
	}
};

struct Death {
	int before_step = 0;
	bool loses_pending = false;
	bool comes_back = false; // a step later
};

// Runs until nothing happens any more; the number of steps.
int run(Model &model, const std::vector<Death> &deaths, std::size_t min_voters)
{
	constexpr int step_limit = 200;
	std::set<NodeId> absent;
	for (int count = 0;; count++) {
		REQUIRE(count < step_limit);
		for (const NodeId id : std::exchange(absent, {}))
			model.alive.insert(id);
		for (const Death &death : deaths)
			if (death.before_step == count && model.leader != 0) {
				if (death.comes_back)
					absent.insert(model.leader);
				model.kill_leader(death.loses_pending);
			}
		const bool went_on = model.step();
		CHECK(model.members.voters.size() >= min_voters);
		CHECK((model.members.outgoing.empty() || model.members.outgoing.size() >= min_voters));
		CHECK(model.has_majorities());
		if (!went_on && absent.empty())
			return count;
	}
}

void check_finished(Model &model, const std::vector<NodeId> &voters, const std::set<NodeId> &evicted)
{
	CHECK_FALSE(model.has_plan());
	CHECK(model.members.voters == voters);
	for (const NodeId id : evicted) {
		CHECK_FALSE(model.members.holds(id));
		const auto record = node_record_of(model.records.records.at(text(key::nodes, "n", id)));
		REQUIRE(record);
		CHECK(record->status == NodeStatus::removed);
		CHECK(model.records.records.contains(retired_key(id)));
		CHECK(model.records.records.contains(text(key::revoked, "5e", id)));
	}
	CHECK(model.records.list(key::retired)->size() == evicted.size());
}

struct Story {
	const char *name;
	Configuration before;
	VoterPlan plan;
	std::vector<NodeId> voters;
	std::set<NodeId> evicted;
};

std::vector<Story> stories()
{
	const Configuration three{.voters = {1, 2, 3}, .learners = {4, 5}};
	const Configuration bare{.voters = {1, 2, 3}};
	return {
		{"two of three by standbys",
		 three,
		 replacement({"n1", "n4", "n5"}, {"n2", "n3"}),
		 {1, 4, 5},
		 {2, 3}},
		{"two of three, nobody learns yet",
		 bare,
		 replacement({"n1", "n4", "n5"}, {"n2", "n3"}),
		 {1, 4, 5},
		 {2, 3}},
		{"the leader goes", three, replacement({"n2", "n4", "n5"}, {"n1", "n3"}), {2, 4, 5}, {1, 3}},
		{"everybody goes",
		 bare,
		 replacement({"n4", "n5", "n6"}, {"n1", "n2", "n3"}),
		 {4, 5, 6},
		 {1, 2, 3}},
		{"one of four", {.voters = {1, 2, 3, 4}}, removal("n1"), {2, 3, 4}, {1}},
		{"a standby for one of three", three, removal("n2", {"n4"}), {1, 3, 4}, {2}},
		{"a standby for the leader", three, removal("n1", {"n4"}), {2, 3, 4}, {1}},
	};
}

Model model_of(const Story &story)
{
	Model model(story.before, 6);
	model.records.now_ms = 1;
	model.put(std::string(key::plan), to_json(story.plan));
	return model;
}

} // namespace

TEST_CASE("a plan completes although the leader dies before any of its steps, never below three voters")
{
	for (const Story &story : stories()) {
		CAPTURE(story.name);
		Model calm = model_of(story);
		const int steps = run(calm, {}, 3);
		check_finished(calm, story.voters, story.evicted);
		CHECK(steps > 2);
		for (int at = 1; at <= steps; at++)
			for (const bool loses_pending : {false, true})
				for (const bool elects_last : {false, true}) {
					CAPTURE(at);
					CAPTURE(loses_pending);
					CAPTURE(elects_last);
					Model model = model_of(story);
					model.elects_last = elects_last;
					(void)run(model, {{at, loses_pending, false}}, 3);
					check_finished(model, story.voters, story.evicted);
				}
	}
}

TEST_CASE("a plan completes although two leaders die, one after the other, and come back")
{
	for (const Story &story : stories()) {
		CAPTURE(story.name);
		Model calm = model_of(story);
		const int steps = run(calm, {}, 3);
		for (int first = 1; first <= steps; first++)
			for (int second = first + 1; second <= steps + 4; second++)
				for (const bool loses_pending : {false, true}) {
					CAPTURE(first);
					CAPTURE(second);
					Model model = model_of(story);
					(void)run(
						model,
						{{first, loses_pending, true}, {second, loses_pending, true}},
						3);
					check_finished(model, story.voters, story.evicted);
				}
	}
}
