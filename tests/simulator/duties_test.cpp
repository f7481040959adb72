// The duties of the driver, U1 to U8 of decision 12: each script fails when that duty is off.
//
// NW_TRACE=1 shows every message.
#include "simulator/directed.h"

#include <doctest/doctest.h>

#include <string>

using namespace neuwerk::simulator;

TEST_CASE("U1: a configuration that was acted upon is not forgotten, nor the commit index that led to it")
{
	CHECK(play_each(R"(
		disks $
		cluster 1 2 3
		elect 1
		run 20
		node 4
		node 5
		change 1 learner 4
		run 30
		change 1 voter 4
		run 30
		change 1 learner 5
		run 30
		change 1 voter 5
		run 30
		expect members 3 voters 1 2 3 4 5
		isolate 2
		isolate 3
		put 1 x 7 as x
		run 10
		expect answered x
		crash 2 power
		crash 3 power
		start 2
		start 3
		isolate 1
		isolate 4
		isolate 5
		mend
		cut 2 1
		cut 2 4
		cut 2 5
		cut 3 1
		cut 3 4
		cut 3 5
		drop
		elect 3 with 2
		expect leads 3 no
	)",
			20) == "");
}

TEST_CASE("U2: what advancing commits is committed after a restart, too")
{
	CHECK(play_each(R"(
		disks $
		cluster 1
		elect 1
		node 2
		change 1 learner 2
		crash 1 power
		start 1
		expect members 1 voters 1, learners 2
	)",
			20) == "");
}

TEST_CASE("U3: the configuration is stored together with the index that brought it")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		change 1 remove 3
		run 20
		crash 2 process
		start 2
		expect members 2 voters 1 2
	)") == "");
}

TEST_CASE("U4: a node that has applied more than its log knows to be committed starts")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		put 1 x 5
		run 20
		expect value 2 x 5
		crash 2 process
		start 2
		expect alive 2
	)") == "");
}

TEST_CASE("U5: a crash anywhere in the installation of an image leaves a node that starts and catches up")
{
	for (const std::string loss : {"process", "power"})
		CHECK(play_each(R"(
			tiny
			cluster 1 2 3
			elect 1
			run 20
			isolate 3
			put 1 x 1
			put 1 y 1
			put 1 x 2
			put 1 y 2
			run 20
			mend
			strike 3 $ )" + loss +
					R"(
			run 20
			start 3
			run 40
			expect value 3 x 2
		)",
				60) == "");
}

TEST_CASE("U6: after an image that was lost another one is sent")
{
	CHECK(play(R"(
		tiny
		cluster 1 2 3
		elect 1
		run 20
		crash 3 process
		put 1 x 1
		put 1 y 1
		put 1 x 2
		put 1 y 2
		run 20
		start 3
		tick 1 5
		deliver 1 3
		deliver 3 1
		deliver 1 3
		deliver 3 1
		tick 1 5
		deliver 1 3
		deliver 3 1
		expect image 1 3
		drop 1 3
		run 60
		expect same 1 2 3
	)") == "");
}

TEST_CASE("U7: a leader that removed itself survives the answers that are still on their way")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		change 1 remove 1
		put 1 x 1
		put 1 x 2
		deliver
		put 1 x 3
		run 60
		expect alive 1 2 3
	)") == "");
}

TEST_CASE("U7: a leader hears of its removal in the turn that brings more writes")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		change 1 remove 1
		deliver 1 2
		deliver 1 3
		gather 1
		deliver 2 1
		put 1 x 1
		settle 1
		run 60
		expect alive 1 2 3
	)") == "");
}

TEST_CASE("U7: a leader that became a learner answers no reads of what it cannot know")
{
	CHECK(play(R"(
		cluster 1 2
		elect 2
		run 20
		put 2 x 1
		run 20
		change 2 learner 2
		deliver
		isolate 2
		drop
		elect 1 with 1
		put 1 x 2 as new
		expect answered new
		read 2 x as old
		expect unanswered old
	)") == "");
}

TEST_CASE("a log with a damaged entry is refused")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		put 1 x 123456
		run 20
		stop 2
		damage 2 123456
		expect refused 2
	)") == "");
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		put 1 x 123456
		run 20
		stop 2
		start 2
		expect value 2 x 123456
	)") == "");
}

// In one turn, the leader learns that x is committed and appends y. Its power fails within disk write `$`.
constexpr const char *commit_beside_append = R"(
	disks $
	cluster 1 2 3
	elect 1
	run 20
	put 1 x 7 as x
	deliver 1 2
	gather 1
	deliver 2 1
	put 1 y 8 as y
	strike 1 $ power
	settle 1
	expect unanswered y
)";

TEST_CASE("U8: a leader answers a commit and replicates the next entry before that entry is on its disk")
{
	const std::string script = std::string(commit_beside_append) + R"(
		expect answered x
		deliver 1 2
		expect last 2 4
		start 1
		expect last 1 3
	)";
	bool has_happened = false;
	for (unsigned write = 1; write <= 20 && !has_happened; write++) {
		std::string filled;
		for (const char letter : script)
			filled += letter == '$' ? std::to_string(write) : std::string(1, letter);
		has_happened = play(filled).empty();
	}
	CHECK(has_happened);
}

TEST_CASE("U8: a write that is answered early survives a power loss of all nodes, with any quorum")
{
	for (const char *next_entry : {"drop", "deliver 1 2"})
		for (const char *holder : {"1", "2"})
			CHECK(play_each(std::string(commit_beside_append) + next_entry + R"(
				crash 1 power
				crash 2 power
				crash 3 power
				drop
				start 3
				start )" + holder +
						R"(
				run 150
				expect value 3 x 7
				start 1
				start 2
				run 50
				expect same 1 2
				expect same 1 3
			)",
					20) == "");
}
