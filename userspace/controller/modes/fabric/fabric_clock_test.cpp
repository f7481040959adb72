// Tests which clock the members of a fabric follow.
#include "controller/modes/fabric/fabric_clock.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct Clocks {
	static constexpr std::int64_t start_ms = 1'800'000'000'000;

	Clocks()
	{
		for (const std::int64_t &error_ms : errors_ms)
			clocks.emplace_back([this, &error_ms] { return start_ms + passed_ms + error_ms; },
					    [this] { return Instant(std::chrono::milliseconds(passed_ms)); });
		passed_ms = 60'000;
	}
	void exchange(const std::set<fabric::NodeId> &up)
	{
		for (const fabric::NodeId node : up) {
			std::set<fabric::NodeId> others = up;
			others.erase(node);
			clocks[node].update(others, false, 0);
			for (const fabric::NodeId other : others)
				clocks[node].add_sample(other, clocks[other].reading(), true);
		}
	}
	[[nodiscard]] std::int64_t error_at(fabric::NodeId node) const
	{
		return clocks[node].time().now_ms - start_ms - passed_ms;
	}

	std::int64_t passed_ms = 0;
	std::array<std::int64_t, 3> errors_ms{};
	std::deque<FabricClock> clocks;
};

} // namespace

TEST_CASE("a clock that is set wrongly changes the time of no member, among two or three")
{
	for (const std::set<fabric::NodeId> &up : {std::set<fabric::NodeId>{0, 1}, {0, 1, 2}})
		for (const std::int64_t error_ms : {45'000, -90'000, 300'000'000, -300'000'000}) {
			CAPTURE(error_ms);
			Clocks all;
			all.exchange(up);
			all.errors_ms[0] = error_ms;
			CHECK(all.error_at(0) == 0);
			all.exchange(up);
			CHECK(all.error_at(0) == 0);
			CHECK(all.error_at(1) == 0);
			CHECK(all.clocks[0].time().has_majority == (up.size() == 3));
		}
}

TEST_CASE_FIXTURE(Clocks, "a member that is cut off keeps its correction until its clock is set")
{
	errors_ms[0] = -90'000;
	exchange({0, 1, 2});
	exchange({0});
	CHECK(error_at(0) == 0);
	errors_ms[0] = 5000;
	exchange({0});
	CHECK(error_at(0) == 5000);
}

TEST_CASE_FIXTURE(Clocks, "a member that restarts does not follow a clock that it had overruled")
{
	errors_ms[0] = 90'000;
	exchange({0, 1});
	passed_ms += 60'000;
	FabricClock restarted([&] { return start_ms + passed_ms; }, [] { return Instant(); });
	restarted.add_sample(0, clocks[0].reading(), true);
	CHECK(restarted.time().correction_ms == 0);
}

TEST_CASE_FIXTURE(Clocks, "a node does not follow its only sensor when the clock of that jumps ahead")
{
	errors_ms[0] = 7'200'000;
	for (FabricClock &clock : clocks)
		clock.update({0}, false, start_ms + errors_ms[0]);
	clocks[1].add_sample(0, clocks[0].reading(), false);
	CHECK(error_at(1) == 0);
}
