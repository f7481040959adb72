// For the tests of both simulators: many seeds of the usual clusters, and whether enough happened in them.
#pragma once

#include "simulator/seeds.h"

#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>

namespace neuwerk::simulator {

[[nodiscard]] inline bool is_soak()
{
	return std::getenv("NW_SOAK") != nullptr;
}

struct Harvest {
	Totals sum;
	std::uint64_t seeds = 0;
	std::uint64_t histories = 0; // of at least 5 clients, 200 operations and 3 faults, found linearizable
};

// From seed 1 on; ends the test case with a report at the first that goes wrong.
[[nodiscard]] inline Harvest run_seeds(const Simulator &simulator, std::uint64_t seeds, std::uint32_t steps)
{
#ifdef __SANITIZE_ADDRESS__
	constexpr std::uint64_t slowness = 2; // a sanitized build runs so many times fewer seeds
#else
	constexpr std::uint64_t slowness = 1;
#endif
	unsigned part = 1, part_count = 1; // NW_PART=2/3 runs the second third of the seeds.
	if (const char *wanted = std::getenv("NW_PART"))
		REQUIRE(std::sscanf(wanted, "%u/%u", &part, &part_count) == 2);
	REQUIRE((part >= 1 && part <= part_count));
	Harvest harvest{.sum = {}, .seeds = seeds / slowness / part_count};
	for (std::uint64_t seed = (part - 1) * harvest.seeds + 1; seed <= part * harvest.seeds; seed++) {
		const Plan plan{.flags = usual_flags()[seed % usual_flags().size()],
				.steps = steps,
				.simulator = &simulator};
		const Outcome outcome = run_apart(seed, plan);
		REQUIRE_MESSAGE(outcome.wrong.empty(), report(seed, plan, outcome));
		harvest.histories += outcome.totals.operations >= 200 && outcome.totals.faults >= 3;
		add(harvest.sum, outcome.totals);
	}
	MESSAGE(harvest.seeds, " seeds: ", to_text(harvest.sum), "; ", harvest.histories,
		" histories of 200 operations and 3 faults");
	return harvest;
}

// A simulator in which nothing happens finds nothing.
inline void check_that_much_happened(const Harvest &harvest)
{
	const Totals &sum = harvest.sum;
	CHECK(sum.acknowledged > 50 * harvest.seeds);
	CHECK(sum.elections > 2 * harvest.seeds);
	CHECK(sum.crashes > harvest.seeds);
	CHECK(sum.strikes > harvest.seeds);
	CHECK(sum.changes > harvest.seeds / 2);
	CHECK(sum.images > harvest.seeds / 2);
}

} // namespace neuwerk::simulator
