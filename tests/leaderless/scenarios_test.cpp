// Replays single situations, most of them from bug reports about other replicated stores.
#include "world.h"

#include "cluster/leaderless/history.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace neuwerk::leaderless::simulation {

namespace {

struct ThreeMembers : World {
	ThreeMembers() : World(1, 3)
	{
		a.write("key", Kind::value, "first");
		run(2000);
	}
	void expect_everywhere(const std::string &value, const std::string &name = "key")
	{
		CHECK(heal_and_check() == "");
		for (const Node &node : nodes)
			CHECK((node.value_of(name) == value));
	}
	Node &a = nodes[0], &b = nodes[1], &c = nodes[2];
};

} // namespace

// github.com/scylladb/scylladb/issues/4277
TEST_CASE_FIXTURE(ThreeMembers, "a node that returns after years does not bring back a deleted record")
{
	c.partition = 2;
	a.write("key", Kind::deleted);
	run(2000);
	true_ms += 1000 * day_ms;
	for (Node *node : {&a, &b}) {
		REQUIRE(node->replica->remove_expired());
		node->restart();
	}
	c.write("key", Kind::value, "edited");
	expect_everywhere("absent");
}

// github.com/cockroachdb/cockroach/issues/30031
TEST_CASE_FIXTURE(ThreeMembers, "a write after a restart with an earlier clock replaces the one before")
{
	b.clock_ahead_ms = -day_ms;
	b.restart();
	b.write("key", Kind::value, "second");
	expect_everywhere("second");
}

// github.com/weaveworks/weave/issues/1156
TEST_CASE_FIXTURE(ThreeMembers, "a deletion from the future applies at once and does not block a new record")
{
	b.clock_ahead_ms = 400 * day_ms;
	b.write("key", Kind::deleted);
	run(2000);
	CHECK(a.value_of("key") == "absent");
	a.write("key", Kind::value, "again");
	expect_everywhere("again");
}

// github.com/Syleron/pulseha/pull/239
TEST_CASE_FIXTURE(ThreeMembers, "two policies with the same revision number are repaired and numbered alike")
{
	c.partition = 2;
	c.write("policy", Kind::value, "island");
	a.write("policy", Kind::value, "mainland");
	expect_everywhere("mainland", "policy");
	for (const Node &node : nodes)
		CHECK(numbers_of(node.replica->versions_of("policy")) == std::vector<std::uint64_t>{1, 2});
}

// github.com/superfly/corrosion/issues/533
TEST_CASE_FIXTURE(ThreeMembers, "a node from an old backup cannot undo its own revocation")
{
	const Disk backup = c.disk;
	c.write("key", Kind::revoked, "revoked");
	run(2000);
	c.disk = backup;
	c.restart();
	c.write("key", Kind::value, "edited");
	expect_everywhere("revoked");
}

TEST_CASE_FIXTURE(ThreeMembers, "a write from the future is held, reported, and later takes its true place")
{
	b.clock_ahead_ms = 400 * day_ms;
	b.write("key", Kind::value, "future");
	run(2000);
	CHECK(a.value_of("key") == "first");
	CHECK(a.replicator->peers()[b.id].held_here_count == 1);
	CHECK(b.replicator->peers()[a.id].held_there_count == 1);
	a.write("key", Kind::value, "later");
	run(1000);
	SUBCASE("the clock is set") {}
	SUBCASE("the node reboots")
	{
		b.restart();
	}
	expect_everywhere("later");
}

TEST_CASE_FIXTURE(ThreeMembers, "a new node with a slow clock does not replace the cluster's default")
{
	c.partition = 2;
	a.write("ca", Kind::provisional, "cluster");
	run(2000);
	c.clock_ahead_ms = -400 * day_ms;
	c.write("ca", Kind::provisional, "new");
	expect_everywhere("cluster", "ca");
}

TEST_CASE_FIXTURE(ThreeMembers, "a losing policy outlasts a full history")
{
	c.partition = 2;
	c.write("policy");
	for (int round = 0; round < 2; round++) {
		for (std::size_t i = 0; i <= history_limit_count; i++)
			a.write("policy");
		CHECK(heal_and_check() == "");
		CHECK(b.replica->versions_of("policy").size() == history_limit_count + 1);
		CHECK(conflicts_of(b.replica->versions_of("policy")).size() == 1);
	}
}

TEST_CASE_FIXTURE(ThreeMembers, "a record of many chunks arrives over a lossy network")
{
	std::string large(3 << 20, '\0');
	std::ranges::generate(large, [this] { return static_cast<char>(random()); });
	loss_percent = 30;
	a.write("key", Kind::value, large);
	run(10'000);
	expect_everywhere(large);
}

TEST_CASE_FIXTURE(ThreeMembers, "the tombstone of an expired record is removed after a day")
{
	a.write("key", Kind::expired);
	run(2000);
	CHECK(b.value_of("key") == "absent");
	true_ms += day_ms;
	REQUIRE(b.replica->remove_expired());
	run(5000);
	CHECK(b.disk.items.empty());
}

} // namespace neuwerk::leaderless::simulation
