// Tests after how many checks a silent process counts as hung.
#include "controller/supervision/hang_detector.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

TEST_CASE("a process that has answered hangs after 30 seconds, and one that is starting after two minutes")
{
	HangDetector detector;
	const auto seconds_until_hang = [&](std::uint64_t restart_count) {
		int seconds = 5;
		for (; !detector.has_hung(false, restart_count); seconds += 5)
			REQUIRE(seconds < 1000);
		return seconds;
	};
	for (int check = 0; check < 100; check++)
		CHECK_FALSE(detector.has_hung(check % 6 == 3, 0));
	CHECK(seconds_until_hang(0) == 30);
	CHECK(seconds_until_hang(1) == 125);
	CHECK_FALSE(detector.has_hung(true, 2));
	CHECK(seconds_until_hang(3) == 125);
}

} // namespace neuwerk::daemon
