// The stories that every Raft must survive, each as a script.
//
// NW_TRACE=1 shows every message.
#include "simulator/directed.h"

#include <doctest/doctest.h>

#include <string>

using namespace neuwerk::simulator;

TEST_CASE("an entry of an older term is not committed by counting its copies (figure 8)")
{
	CHECK(play(R"(
		cluster 1 2 3 4 5
		elect 1 with 2 3
		run 10
		put 1 x 1
		deliver 1 2
		drop
		crash 1 process
		elect 5 with 3 4
		drop
		put 5 x 2
		drop
		crash 5 process
		start 1
		elect 1 with 2 3 4
		shorten 1 2 0
		deliver 1 2
		deliver 2 1
		shorten 1 3 0
		deliver 1 3
		deliver 3 1
		shorten 1 3 1
		deliver 1 3
		deliver 3 1
		expect last 2 3
		expect last 3 3
		expect value 1 x 0
	)") == "");
	// Once an entry of its own term is on a majority, the old one is committed with it.
	CHECK(play(R"(
		cluster 1 2 3 4 5
		elect 1 with 2 3
		run 10
		put 1 x 1
		deliver 1 2
		drop
		crash 1 process
		elect 5 with 3 4
		drop
		put 5 x 2
		drop
		crash 5 process
		start 1
		elect 1 with 2 3 4
		run 40
		start 5
		run 60
		expect same 1 2 3 4 5
	)") == "");
}

TEST_CASE("a follower that holds entries of a deposed leader does not vouch for those of the new one")
{
	CHECK(play(R"(
		cluster 1 2 3 4 5
		elect 5 with 1 2 3 4
		run 10
		isolate 5
		put 5 y 1
		put 5 y 2
		put 5 y 3
		run 1
		crash 5 process
		start 5
		elect 1 with 2 3 4
		drop
		mend
		cut 1 3
		cut 1 4
		cut 1 2
		put 1 z 9 as z
		drop
		tick 1 5
		deliver
		expect unanswered z
		expect value 1 z 0
	)") == "");
}

TEST_CASE("a vote survives the death of the voter")
{
	for (const std::string loss : {"process", "power"})
		CHECK(play_each(R"(
			cluster 1 2 3
			run 1
			isolate 3
			elect 1 with 2
			drop
			crash 2 )" + loss +
					R"(
			start 2
			mend
			cut 3 1
			elect 3 with 2
			run 5
			expect alive 1 2 3
		)",
				1) == "");
}

TEST_CASE("a voter that dies while it writes its vote has not voted twice")
{
	CHECK(play_each(R"(
		cluster 1 2 3
		strike 2 $ power
		elect 1 with 2
		start 2
		run 60
		put 1 x 1
		put 2 x 1
		start 2
		run 60
		expect same 1 2 3
	)",
			10) == "");
}

TEST_CASE("a lone voter that dies between sending and fsync does not part from its learner")
{
	CHECK(play_each(R"(
		cluster 1 learners 2
		elect 1
		run 30
		put 1 x 1
		run 10
		strike 1 $ power
		put 1 x 2
		deliver
		start 1
		run 60
		put 1 y 3
		start 1
		run 60
		expect same 1 2
	)",
			30) == "");
}

TEST_CASE("one node becomes two: an empty one learns, then votes")
{
	CHECK(play(R"(
		cluster 1
		elect 1
		put 1 x 1
		run 20
		node 2
		change 1 learner 2
		run 40
		expect value 2 x 1
		change 1 voter 2
		run 40
		expect members 2 voters 1 2
		put 1 x 2
		run 20
		expect same 1 2
	)") == "");
}

TEST_CASE("two voters become one: the one that left does not lead beside the one that stayed")
{
	CHECK(play(R"(
		cluster 1 2
		elect 2
		run 20
		change 2 remove 2
		run 10
		put 2 x 1
		cut 1 2
		run 200
		expect leader 1
	)") == "");
}

TEST_CASE("a leader that adds a node before its term has committed anything splits no cluster (Ongaro 2015)")
{
	CHECK(play(R"(
		cluster 1 2 3 4
		node 5
		elect 1 with 2 3
		drop
		change 1 voter 5
		cut 1 2
		cut 1 3
		cut 1 4
		deliver
		elect 2 with 3 4
		change 2 remove 1
		cut 2 4
		run 30
		mend
		cut 1 2
		cut 1 3
		elect 1 with 4 5
		run 30
		mend
		run 200
		expect same 2 3 4
	)") == "");
}

TEST_CASE("a longer log and a higher term elect each other's opposite: somebody leads in the end (pre-vote)")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 10
		isolate 2
		put 1 x 1
		put 1 x 2
		run 10
		crash 3 process
		crash 1 process
		tick 2 400
		drop
		mend
		start 1
		run 400
		put 1 x 3
		put 2 x 3
		run 20
		expect value 1 x 3
	)") == "");
}

TEST_CASE("a learner that was made a voter without hearing of it does not block the election")
{
	CHECK(play(R"(
		cluster 1 2 learners 3
		elect 1 with 2
		run 20
		isolate 3
		change 1 voter 3
		run 20
		expect members 2 voters 1 2 3
		crash 1 process
		mend
		run 400
		put 2 x 5
		put 3 x 5
		run 40
		expect value 2 x 5
	)") == "");
}

TEST_CASE("an image of an earlier leader makes nobody vouch for what it does not hold")
{
	CHECK(play(R"(
		tiny
		cluster 1 2 3
		elect 1
		run 20
		isolate 3
		put 1 x 1
		put 1 x 2
		put 1 x 3
		put 1 x 4
		run 20
		cut 1 2
		mend
		tick 1 5
		deliver 1 3
		deliver 3 1
		double 1 3
		deliver 1 3
		elect 2 with 3
		put 2 y 1
		deliver
		run 100
		expect same 1 2 3
	)") == "");
}

TEST_CASE("late and doubled messages move no commit index back")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 10
		put 1 x 1
		tick 1 5
		double 1 2
		double 1 2
		deliver 1 2
		put 1 x 2
		double 1 2
		deliver 2 1
		double 1 2
		tick 1 10
		double 1 2
		deliver
		run 20
		expect same 1 2 3
	)") == "");
}

TEST_CASE("a change that a new leader overwrites never takes effect")
{
	CHECK(play(R"(
		cluster 1 2 3
		node 4
		elect 1
		run 20
		isolate 1
		put 1 x 1 as x
		change 1 learner 4
		put 1 x 2
		deliver
		elect 2 with 3
		put 2 y 1
		deliver
		mend
		run 200
		expect members 1 voters 1 2 3
		expect unanswered x
		expect same 1 2 3
	)") == "");
}

// An election timeout is 20 to 39 ticks.
TEST_CASE("two survivors that ask for votes at once do not both wait for another election timeout")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		crash 1 process
		tick 2 40
		tick 3 40
		deliver
		expect leader none
		run 10
		expect leader somebody
	)") == "");
}

TEST_CASE("a node that was removed does not stand for election, even where everybody would vote for it")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		change 1 remove 3
		run 20
		expect members 3 voters 1 2
		crash 1 process
		crash 2 process
		start 1
		start 2
		elect 3
		expect alive 3
		expect leads 3 no
	)") == "");
}

TEST_CASE("office is handed over to whom was asked")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		transfer 1 3
		deliver
		expect leader 3
	)") == "");
}

TEST_CASE("a leader without its majority answers neither writes nor reads")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		isolate 1
		put 1 x 1 as w
		read 1 x as r
		run 100
		expect unanswered w
		expect unanswered r
	)") == "");
}

TEST_CASE("what was acknowledged survives the power loss of all")
{
	CHECK(play(R"(
		cluster 1 2 3
		elect 1
		run 20
		put 1 x 1 as x
		run 10
		expect answered x
		crash 1 power
		crash 2 power
		crash 3 power
		start 1
		start 2
		start 3
		elect 2
		run 40
		expect value 1 x 1
		expect same 1 2 3
	)") == "");
}

TEST_CASE("and when it comes in the middle of writes, anywhere in them")
{
	CHECK(play_each(R"(
		cluster 1 2 3
		elect 1
		run 20
		put 1 x 1 as x
		run 10
		expect answered x
		strike 1 $ power
		strike 2 $ power
		strike 3 $ power
		put 1 y 1
		put 1 y 2
		run 10
		put 1 y 3
		run 10
		put 1 y 4
		run 10
		start 1
		start 2
		start 3
		run 60
		start 1
		start 2
		start 3
		run 60
		expect alive 1 2 3
		expect value 1 x 1
		expect same 1 2 3
	)",
			50) == "");
}

TEST_CASE("a leader whose streams break is replaced within one election timeout, unless it is still there")
{
	const auto story = [](const std::string &event, const std::string &leader) {
		return play("cluster 1 2 3\nelect 1\nrun 10\n" + event + "\nrun 19\nexpect leader " + leader);
	};
	CHECK(story("crash 1 process", "none") == "");
	CHECK(story("crash 1 process\nbroken 2 1\nbroken 3 1", "somebody") == "");
	CHECK(story("broken 2 1\nbroken 3 1", "1") == "");
	CHECK(story("cut 1 2\nbroken 2 1", "1") == "");
}
