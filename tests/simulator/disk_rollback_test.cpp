// Tests with scripted scenarios that a node with a rolled-back disk takes no part in decisions.
#include "simulator/directed.h"

#include <doctest/doctest.h>

#include <string>

using namespace neuwerk::simulator;

namespace {

// Nodes 1 and 2 commit x = 1 without node 3. Node 2 is then rolled back, and node 1 is switched off.
const std::string forgets_what_only_a_dead_one_knows = R"(
	remember
	cluster 1 2 3
	run 5
	elect 1
	run 30
	stop 2
	copy 2
	start 2
	run 60
	isolate 3
	put 1 x 1 as written
	run 5
	expect answered written
	crash 2 power
	crash 1 power
	set_back 2
	mend
	start 2
)";

} // namespace

TEST_CASE("a rolled-back node does not vote, and the lost write returns with the third node")
{
	CHECK(play(forgets_what_only_a_dead_one_knows + R"(
		run 200
		expect leader none
		expect voice 2 no
		start 1
		run 200
		expect leader somebody
		expect value 1 x 1
		expect value 3 x 1
	)") == "");
}

TEST_CASE("a restart does not let a rolled-back node vote again")
{
	CHECK(play(forgets_what_only_a_dead_one_knows + R"(
		run 20
		expect voice 2 no
		crash 2 power
		start 2
		run 200
		expect voice 2 no
		expect leader none
	)") == "");
}

TEST_CASE("a copy of a running machine is detected by the entries committed since")
{
	CHECK(play(R"(
		remember
		cluster 1 2 3
		run 5
		elect 1
		run 30
		copy 2
		put 1 y 1
		put 1 y 2
		run 60
		isolate 3
		put 1 x 1 as written
		run 5
		expect answered written
		crash 2 power
		crash 1 power
		set_back 2
		mend
		start 2
		run 200
		expect voice 2 no
		expect leader none
	)") == "");
}

TEST_CASE("a leader that relies on a lost entry reveals the rollback")
{
	CHECK(play(R"(
		remember
		cluster 1 2 3
		run 5
		elect 1
		run 30
		copy 2
		put 1 y 1
		deliver
		crash 2 power
		set_back 2
		start 2
		run 200
		expect voice 2 no
		expect leader 1
	)") == "");
}

TEST_CASE("after two of three nodes are rolled back, the surviving log with the highest term wins")
{
	CHECK(play(R"(
		remember
		cluster 1 2 3
		run 5
		elect 3
		run 30
		isolate 3
		put 3 y 1
		put 3 y 2
		put 3 y 3
		put 3 y 4
		put 3 y 5
		run 1
		stop 2
		copy 2
		stop 3
		copy 3
		start 2
		start 3
		run 200
		put 1 x 1 as written
		run 10
		expect answered written
		mend
		run 20
		crash 1 power
		crash 2 power
		crash 3 power
		set_back 2
		set_back 3
		start 1
		start 2
		start 3
		run 20
		expect voice 1 yes
		expect voice 2 no
		expect voice 3 no
		run 600
		expect leader somebody
		expect value 1 x 1
	)") == "");
}

TEST_CASE("a node with an intact disk keeps its vote after crashes")
{
	CHECK(play_each(R"(
		disks $
		remember
		cluster 1 2 3
		run 5
		elect 1
		run 30
		put 1 x 1
		run 5
		crash 1 power
		crash 2 power
		crash 3 power
		start 3
		start 2
		start 1
		run 100
		expect voice 1 yes
		expect voice 2 yes
		expect voice 3 yes
		expect leader somebody
		expect value 1 x 1
	)",
			20) == "");
}

TEST_CASE("a vote that a rollback has erased is not cast a second time")
{
	// Node 1 has led term 3 with the vote of node 2. The next candidate, node 3, has not seen that term.
	CHECK(play(R"(
		remember
		cluster 1 2 3
		run 5
		elect 1
		run 30
		stop 1
		copy 1
		start 1
		run 10
		elect 1 with 2
		drop
		crash 1 power
		set_back 1
		cut 2 3
		start 1
		run 400
		expect leader somebody
	)") == "");
}
