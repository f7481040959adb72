// Tests when a sweep of all flows starts, and its rate limit.
#include "dataplane/flows/sweep.h"

#include "path/flow.h"
#include "path/parse.h"

#include <doctest/doctest.h>

using namespace neuwerk::dataplane;

namespace {

constexpr std::uint32_t line_count = 4 * Sweep::lines_per_step;
constexpr std::uint64_t ms = 1'000'000;

struct Fixture {
	nw_config config{};
	std::uint64_t now_ns = 1'000 * ms;
	Sweep sweep{config, line_count};

	// Runs a sweep to its end in steps of 1 ms, and returns the number of visited entries.
	std::uint32_t run(std::uint32_t epoch)
	{
		std::uint32_t count = 0, next = 0;
		do {
			const Sweep::Lines lines = sweep.step(epoch, now_ns);
			CHECK((lines.begin == next || lines.begin == lines.end));
			next = lines.end;
			count += lines.end - lines.begin;
			now_ns += ms;
		} while (sweep.is_running());
		return count;
	}
};

} // namespace

TEST_CASE_FIXTURE(Fixture, "nothing is swept while neither address nor routes change, nor at the start")
{
	for (int i = 0; i < 10; i++)
		CHECK(run(7) == 0);
}

TEST_CASE_FIXTURE(Fixture, "a changed address or route causes one check of every entry")
{
	CHECK(run(1) == 0);
	CHECK(run(2) == line_count);
	CHECK(run(2) == 0);
	config.external[0] = nw_mapped_ipv4(NW_BE32(0xcb00714d));
	CHECK(run(2) == line_count);
	CHECK(run(2) == 0);
}

TEST_CASE_FIXTURE(Fixture, "an address that changes during a sweep restarts it")
{
	CHECK(run(1) == 0);
	(void)sweep.step(2, now_ns);
	(void)sweep.step(2, now_ns);
	config.external[0] = nw_mapped_ipv4(NW_BE32(0xcb00714d));
	CHECK(run(2) == line_count);
}

TEST_CASE_FIXTURE(
	Fixture,
	"routes that change without end take less than a tenth of the time; an address does not wait")
{
	std::uint32_t epoch = 0, steps = 0;
	(void)run(epoch);
	for (int i = 0; i < 10'000; i++, now_ns += ms) {
		const Sweep::Lines lines = sweep.step(++epoch, now_ns);
		steps += lines.begin != lines.end;
	}
	CHECK(steps > 800);
	CHECK(steps <= 1'400);
	config.external[0] = nw_mapped_ipv4(NW_BE32(0xcb00714d));
	const Sweep::Lines lines = sweep.step(epoch, now_ns);
	CHECK(lines.begin == 0);
	CHECK(lines.end == Sweep::lines_per_step);
}

TEST_CASE_FIXTURE(Fixture, "a route change during the pause causes a sweep after it")
{
	CHECK(run(1) == 0);
	CHECK(run(2) == line_count);
	CHECK(run(3) == 0);
	now_ns += 100 * ms;
	CHECK(run(3) == line_count);
}
