// Tests when a node claims and checks, against a cloud that answers at once.
#include "features/takeover/claim_planner.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::takeover;
using namespace std::chrono_literals;

namespace {

const CloudError throttled{"throttled", "RequestLimitExceeded", true},
	denied{"denied", "UnauthorizedOperation"};
const Observation at_self{Location::here, "eni-a"}, at_peer{Location::elsewhere, "eni-b"};

// A node that starts as the standby of a peer that has a route and an address.
struct PlannedNode {
	ClaimPlanner planner{
		{{Resource::Kind::route, "route"}, {Resource::Kind::floating_address, "address"}}};
	Instant now{1h};
	bool is_active = false, is_cloud_lagging = false;
	std::optional<PeerReport> peer = PeerReport{.targets = {"eni-b"}};
	std::vector<Observation> cloud{at_peer, at_peer};
	std::optional<CloudError> check_error, claim_error, dry_run_error;
	int claim_count = 0, dry_run_count = 0;

	PlannedNode()
	{
		run(1s);
	}
	void claim(const std::vector<std::size_t> &due)
	{
		claim_count++;
		std::vector<CloudResult<std::string>> results(due.size(), at_self.target);
		for (std::size_t i = 0; i < due.size(); i++)
			if (claim_error)
				results[i] = std::unexpected(*claim_error);
			else if (!is_cloud_lagging)
				cloud[due[i]] = at_self;
		planner.finish_claim(results, now);
	}
	CloudCheck check(bool with_dry_run)
	{
		CloudCheck found;
		for (const Observation &each : cloud)
			found.resources.push_back(
				{check_error ? CloudResult<Observation>(std::unexpected(*check_error))
					     : each});
		if (with_dry_run && !check_error) {
			dry_run_count++;
			found.resources[0].dry_run =
				dry_run_error ? std::unexpected(*dry_run_error) : CloudResult<>();
		}
		return found;
	}
	// Returns the number of claims in this time.
	int run(Duration time)
	{
		const int before = claim_count;
		for (const Instant until = now + time; now < until; now += 100ms) {
			planner.update(is_active, peer, now);
			if (const auto due = planner.start_claim(now); !due.empty())
				claim(due);
			if (const auto with_dry_run = planner.start_check(now))
				planner.finish_check(check(*with_dry_run), now);
		}
		return claim_count - before;
	}
	int activate(Duration time = 1s)
	{
		is_active = true;
		return run(time);
	}
};

} // namespace

TEST_CASE_FIXTURE(PlannedNode, "the standby only makes dry runs, and a new active node claims once")
{
	CHECK(run(150s) == 0);
	CHECK(dry_run_count == 3);
	CHECK(planner.states()[0].is_permitted);
	CHECK_FALSE(planner.states()[1].is_permitted);
	CHECK(planner.fault().empty());
	CHECK_FALSE(planner.is_settled_here());
	CHECK(activate(100ms) == 1);
	CHECK(run(10min) == 0);
	CHECK(planner.is_settled_here());
}

TEST_CASE_FIXTURE(PlannedNode, "a throttled claim is repeated with back-off until it succeeds")
{
	claim_error = throttled;
	CHECK(activate(2s) == 4);
	CHECK(run(60s) <= 16);
	CHECK(planner.fault() == "it cannot move the routes: throttled");
	claim_error.reset();
	CHECK(run(ClaimPlanner::retry_pause_limit) == 1);
	CHECK(planner.is_settled_here());
	CHECK(planner.fault().empty());
}

TEST_CASE_FIXTURE(PlannedNode, "a cloud that still shows the old target causes no second claim for a while")
{
	is_cloud_lagging = true;
	CHECK(activate(ClaimPlanner::consistency_timeout - 1s) == 1);
	CHECK_FALSE(planner.is_settled_here());
	CHECK_FALSE(planner.states()[0].is_unconfirmed);
	CHECK(run(3s) == 1);
	CHECK(planner.states()[0].is_unconfirmed);
	cloud = {at_self, at_self};
	run(2s);
	CHECK_FALSE(planner.states()[0].is_unconfirmed);
}

TEST_CASE_FIXTURE(PlannedNode, "a check that began before a claim is discarded")
{
	now += ClaimPlanner::check_period;
	REQUIRE(planner.start_check(now));
	const CloudCheck old = check(false);
	planner.update(true, peer, now);
	claim(planner.start_claim(now));
	planner.finish_check(old, now + 1min);
	CHECK(planner.states()[0].observed.location == Location::moving);
}

TEST_CASE_FIXTURE(PlannedNode,
		  "a node that stayed active claims at once when its peer was active for a moment")
{
	activate();
	cloud = {at_peer, at_peer};
	peer->claim_id = 7;
	CHECK(run(100ms) == 1);
	CHECK(run(1min) == 0);
}

TEST_CASE_FIXTURE(PlannedNode,
		  "during a split, the node leaves the routes to its peer until they are a black hole")
{
	activate();
	peer->age = 1s; // The last report still says that it is the standby.
	cloud = {at_peer, at_peer};
	CHECK(run(1min) == 0);
	peer.reset();
	cloud[1] = {Location::foreign};
	CHECK(run(1min) == 0);
	cloud = {{Location::blackhole, "eni-b"}, at_peer};
	CHECK(run(ClaimPlanner::check_period) == 1);
	CHECK(cloud[1].location == Location::here);
}

TEST_CASE_FIXTURE(PlannedNode, "a foreign change is repaired with and without the peer")
{
	activate();
	cloud[0] = at_peer;
	CHECK(run(ClaimPlanner::check_period + 100ms) == 1);
	peer.reset();
	for (const Observation &change :
	     {Observation{Location::foreign, "nat-1"}, {Location::elsewhere, "eni-c"}}) {
		cloud[0] = change;
		CHECK(run(ClaimPlanner::check_period + 100ms) == 1);
	}
}

TEST_CASE_FIXTURE(PlannedNode, "of two active nodes that hear each other, the worse one does not claim")
{
	peer->is_active = peer->has_higher_priority = true;
	CHECK(activate(1min) == 0);
	peer->age = ClaimPlanner::fresh_report_age;
	CHECK(run(1s) == 1);
	cloud = {at_peer, at_peer};
	peer->claim_id = 7;
	CHECK(run(1min) == 0);
}

TEST_CASE_FIXTURE(PlannedNode, "a dead API is a fault only of the node that lacks the routes")
{
	check_error = throttled;
	run(ClaimPlanner::check_period);
	CHECK_FALSE(planner.fault().empty());
	activate(); // Only the check fails.
	CHECK(planner.is_settled_here());
	claim_error = throttled;
	is_active = false;
	run(1min);
	CHECK(planner.fault().empty());
	peer->claim_id = 7;
	run(1s);
	CHECK_FALSE(planner.fault().empty());
}

TEST_CASE("a node that was active before a restart keeps its rank while the API is dead")
{
	for (const bool was_active : {true, false}) {
		ClaimPlanner planner({{Resource::Kind::route, "route"}});
		planner.update(was_active, {}, {});
		REQUIRE(planner.start_check({}));
		planner.finish_check({{{std::unexpected(throttled)}}}, {});
		CHECK(planner.fault().empty() == was_active);
	}
}

TEST_CASE_FIXTURE(PlannedNode, "a failed dry run is a fault until the right is granted")
{
	dry_run_error = denied;
	run(ClaimPlanner::dry_run_period + ClaimPlanner::check_period);
	CHECK(planner.fault() == "it cannot move the routes: denied");
	dry_run_error.reset();
	run(ClaimPlanner::check_period);
	CHECK(planner.fault().empty());
}

TEST_CASE_FIXTURE(PlannedNode, "a refused claim stays a fault although the dry run passes")
{
	claim_error = denied;
	activate();
	is_active = false;
	CHECK(run(ClaimPlanner::refusal_lifetime - 10s) == 0);
	CHECK(planner.fault().contains("pair resume"));
	SUBCASE("until its time is over")
	{
		run(20s);
	}
	SUBCASE("until the operator resumes")
	{
		planner.forget_refusals();
	}
	CHECK(planner.fault().empty());
}

TEST_CASE_FIXTURE(PlannedNode, "a deleted route is not claimed and does not hold up the others")
{
	cloud[0] = {Location::missing};
	run(ClaimPlanner::check_period);
	CHECK(activate(1min) == 1);
	CHECK(cloud[0].location == Location::missing);
	CHECK(planner.is_settled_here());
	CHECK(planner.fault().empty());
}
