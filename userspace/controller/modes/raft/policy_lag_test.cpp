// A policy that this node lacks: a moment is nothing, an election timeout is a lag.
#include "controller/modes/raft/policy_lag.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

struct Member {
	PolicyLag lag;
	ManualClock clock;

	std::uint64_t after(Duration time, std::uint64_t own, std::uint64_t newest)
	{
		clock.advance(time);
		return lag.compare(own, newest, clock.now(), 400ms);
	}
};

} // namespace

TEST_CASE("a policy that others have counts when it has not come for an election timeout, until it comes")
{
	Member member;
	CHECK(member.after(1h, 41, 41) == 0);
	CHECK(member.after(1h, 41, 42) == 0);
	CHECK(member.after(400ms, 41, 42) == 0);
	CHECK(member.after(1ms, 41, 42) == 42);
	CHECK(member.after(1ms, 41, 43) == 43);
	CHECK(member.after(1ms, 43, 43) == 0);
}

TEST_CASE("writes without end are no lag as long as each one comes")
{
	Member member;
	for (std::uint64_t revision = 1; revision < 20; revision++)
		CHECK(member.after(300ms, revision, revision + 1) == 0);
}

TEST_CASE("a revision that nobody has any more is not waited for, and the next one has its own time")
{
	Member member;
	CHECK(member.after(1h, 41, 42) == 0);
	CHECK(member.after(1h, 41, 42) == 42);
	CHECK(member.after(1h, 41, 0) == 0);
	CHECK(member.after(1h, 41, 43) == 0);
	CHECK(member.after(1s, 41, 43) == 43);
}
