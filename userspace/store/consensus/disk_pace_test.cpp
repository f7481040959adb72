// When a disk is too slow to lead from: not for one bad second, and not for one write in a thousand.
#include "store/consensus/disk_pace.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::consensus;
using namespace std::chrono_literals;

namespace {

struct Turns {
	DiskPace pace{100ms};
	Instant now{};
	// `every`: one in so many is slow; 0: none.
	void pass(int seconds, int every)
	{
		for (int i = 1; i <= seconds * 200; i++) {
			now += 5ms;
			pace.add(every != 0 && i % every == 0 ? 101ms : 100ms, now);
		}
	}
};

} // namespace

TEST_CASE("a disk is slow when more than one write in a hundred is, ten seconds long")
{
	Turns turns;
	turns.pass(9, 50);
	CHECK_FALSE(turns.pace.is_slow());
	turns.pass(3, 50);
	CHECK(turns.pace.is_slow());
	turns.pass(2, 0);
	CHECK_FALSE(turns.pace.is_slow());
}

TEST_CASE("rare slow writes, and a slow moment between good ones, are not a slow disk")
{
	Turns turns;
	turns.pass(30, 200);
	CHECK_FALSE(turns.pace.is_slow());
	turns.pass(8, 10);
	turns.pass(3, 0);
	turns.pass(8, 10);
	CHECK_FALSE(turns.pace.is_slow());
}
