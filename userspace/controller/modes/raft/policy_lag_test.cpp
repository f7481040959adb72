// Tests that a missing policy revision counts as lag only after an election timeout.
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

TEST_CASE("a revision that peers have is overdue after an election timeout, until it arrives")
{
	Member member;
	CHECK(member.after(1h, 41, 41) == 0);
	CHECK(member.after(1h, 41, 42) == 0);
	CHECK(member.after(400ms, 41, 42) == 0);
	CHECK(member.after(1ms, 41, 42) == 42);
	CHECK(member.after(1ms, 41, 43) == 43);
	CHECK(member.after(1ms, 43, 43) == 0);
}

TEST_CASE("continuous writes cause no lag as long as each one arrives")
{
	Member member;
	for (std::uint64_t revision = 1; revision < 20; revision++)
		CHECK(member.after(300ms, revision, revision + 1) == 0);
}

TEST_CASE("a revision that no peer has any more is not awaited, and the next one gets a new timeout")
{
	Member member;
	CHECK(member.after(1h, 41, 42) == 0);
	CHECK(member.after(1h, 41, 42) == 42);
	CHECK(member.after(1h, 41, 0) == 0);
	CHECK(member.after(1h, 41, 43) == 0);
	CHECK(member.after(1s, 41, 43) == 43);
}
