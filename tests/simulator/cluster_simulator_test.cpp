// Clusters of appliances under every kind of mishap, and single stories about what they enforce.
#include "simulator/appliances.h"
#include "simulator/many_seeds.h"

using namespace neuwerk::simulator;

TEST_CASE("appliances lose no record and enforce what is committed, whatever happens to them")
{
	const Harvest harvest = run_seeds(cluster_simulator, is_soak() ? 5000 : 270, is_soak() ? 3000 : 1000);
	CHECK(harvest.histories > harvest.seeds * 3 / 5);
	check_that_much_happened(harvest);
}

TEST_CASE("the same seed gives the same run of appliances, another one another")
{
	const Plan plan{.flags = "hmwjst", .steps = 1000, .simulator = &cluster_simulator};
	const std::string once = to_text(run_apart(7, plan).totals);
	CHECK(to_text(run_apart(7, plan).totals) == once);
	CHECK(to_text(run_apart(8, plan).totals) != once);
}

TEST_CASE("appliances without mishaps elect once and answer everything")
{
	const Plan plan{.flags = "c3", .steps = 1000, .simulator = &cluster_simulator};
	const Outcome outcome = run_here(3, plan, false);
	CHECK(outcome.wrong == "");
	CHECK(outcome.totals.elections == 1);
	CHECK(outcome.totals.unknown == 0);
	// Appliances open their records first: each of the clients may have asked before anybody was there to
	// accept.
	constexpr std::uint64_t clients_max = 7;
	CHECK(outcome.totals.acknowledged + outcome.totals.reads + clients_max >= outcome.totals.operations);
}
