// Tests that only a clock that differs from the majority is reported as wrong.
#include "controller/modes/raft/member_clocks.h"

#include <doctest/doctest.h>

using namespace neuwerk::daemon;

namespace {

constexpr std::int64_t hour_ms = 3'600'000;

} // namespace

TEST_CASE("the clock that differs from the majority is the wrong one")
{
	const ClockHealth wrong = compare_clocks({-hour_ms - 40, -hour_ms});
	CHECK(wrong.offset_ms == hour_ms);
	CHECK(wrong.fault ==
	      "this node's clock is 3600.0 s ahead of those of the other members: is its time synchronised?");
	CHECK(wrong.correction_ms == -hour_ms);
	const ClockHealth right = compare_clocks({hour_ms, 12});
	CHECK(right.fault.empty());
	CHECK(right.offset_ms == -12);
	CHECK(right.correction_ms == 0);
	CHECK(right.detail == "0.0 s behind the median of 3 clocks");
}

TEST_CASE("clocks may differ by at most half a minute")
{
	CHECK(compare_clocks({clock_offset_limit_ms, clock_offset_limit_ms}).fault.empty());
	CHECK_FALSE(compare_clocks({clock_offset_limit_ms + 1, clock_offset_limit_ms + 1}).fault.empty());
	CHECK_FALSE(compare_clocks({-clock_offset_limit_ms - 1, -clock_offset_limit_ms - 1}).fault.empty());
}

TEST_CASE("two clocks that differ are both suspect, and a single clock is not")
{
	CHECK(compare_clocks({hour_ms}).fault == "this node's clock is 3600.0 s behind another member's, and "
						 "there is no majority to decide which is correct");
	CHECK(compare_clocks({-hour_ms}).fault.starts_with("this node's clock is 3600.0 s ahead of another"));
	CHECK(compare_clocks({-hour_ms}).correction_ms == 0);
	CHECK(compare_clocks({}).fault.empty());
	CHECK(compare_clocks({}).offset_ms == 0);
}
