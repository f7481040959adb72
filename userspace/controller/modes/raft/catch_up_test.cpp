// Tests that a starting member waits for missing entries while it knows a leader, up to a timeout.
#include "controller/modes/raft/catch_up.h"

#include <doctest/doctest.h>

#include <vector>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

struct Start {
	std::vector<std::promise<bool>> asked;
	Duration waited{}, stops_after = 1h;
	std::function<void()> meanwhile = [] {};
	bool knows_leader = true;

	void run()
	{
		catch_up({.ask = [this] { return asked.emplace_back().get_future(); },
			  .knows_leader = [this] { return knows_leader; },
			  .wait =
				  [this](Duration time) {
					  waited += time;
					  meanwhile();
					  return waited < stops_after;
				  },
			  .now = [this] { return Instant() + waited; },
			  .leader_timeout = 2s});
	}
};

} // namespace

TEST_CASE("a starting member repeats the read barrier until it succeeds, while it knows a leader")
{
	Start start;
	start.meanwhile = [&] {
		if (start.waited == 5s || start.waited == 10s)
			start.asked.back().set_value(false);
		if (start.waited == 12s)
			start.asked.back().set_value(true);
	};
	start.run();
	CHECK(start.asked.size() == 3);
	CHECK(start.waited == 12s);
}

TEST_CASE("entries that never arrive delay a start by half a minute")
{
	Start start;
	start.run();
	CHECK(start.waited == catch_up_timeout);
}

TEST_CASE("slow steps do not extend the timeout of a start")
{
	Start start;
	start.meanwhile = [&] { start.waited += 30ms; };
	start.run();
	CHECK(start.waited == catch_up_timeout);
}

TEST_CASE("without a leader a start waits only for an election")
{
	Start alone;
	alone.knows_leader = false;
	alone.run();
	CHECK(alone.waited == 2s);

	Start start;
	start.meanwhile = [&] {
		start.knows_leader = start.waited < 5s || start.waited >= 6s;
		if (start.waited == 7s)
			start.asked.back().set_value(true);
	};
	start.run();
	CHECK(start.waited == 7s);
}

TEST_CASE("a stop request ends the wait at once")
{
	Start start;
	start.stops_after = 1s;
	start.run();
	CHECK(start.waited == 1s);
}
