// Clusters of registers under every kind of mishap: a fixed share of the seeds, all of them with NW_SOAK=1.
#include "simulator/many_seeds.h"

using namespace neuwerk::simulator;

TEST_CASE("clusters keep every promise, whatever happens to them")
{
	const Harvest harvest =
		run_seeds(consensus_simulator, is_soak() ? 5000 : 125, is_soak() ? 3000 : 1500);
	CHECK(harvest.histories > harvest.seeds * 4 / 5);
	check_that_much_happened(harvest);
}

TEST_CASE("the same seed gives the same run, another one another")
{
	const Plan plan{.flags = "hmwjst", .steps = 1000};
	const std::string once = to_text(run_apart(7, plan).totals);
	CHECK(to_text(run_apart(7, plan).totals) == once);
	CHECK(to_text(run_apart(8, plan).totals) != once);
}

TEST_CASE("a cluster without mishaps elects once and answers everything")
{
	const Outcome outcome = run_here(3, {.flags = "c3", .steps = 1000}, false);
	CHECK(outcome.wrong == "");
	CHECK(outcome.totals.elections == 1);
	CHECK(outcome.totals.unknown == 0);
	CHECK(outcome.totals.acknowledged + outcome.totals.reads == outcome.totals.operations);
}
