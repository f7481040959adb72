// Tests what a canary must show before a roll-out continues.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Canary {
	World world;
	Machine &parent = world.add("cp");
	Machine &node = world.add("dp", {.parents = {"cp"}, .has_data_ports = true});
	v1::RolloutPlan plan = default_plan();
	Instant staged;

	Canary()
	{
		plan.add_canaries("dp");
		plan.add_waves(100);
		world.publish({}, "good");
		carry(2min, {.denied_packets = 5, .allowed = 1});
		stage();
	}
	void stage()
	{
		world.publish(audience_of(plan, 0));
		staged = world.clock.now();
		world.run(1s);
	}
	StageVerdict carry(Duration time, const Traffic &per_second)
	{
		for (; time > 0s; time -= 1s, world.run(1s)) {
			node.traffic.denied_packets += per_second.denied_packets;
			node.traffic.denied_queries += per_second.denied_queries;
			node.traffic.allowed += per_second.allowed;
		}
		return evaluate_stage(plan, 0, world.release, world.fleet(), world.clock.now() - staged);
	}
};

} // namespace

TEST_CASE_FIXTURE(Canary, "an idle canary holds the roll-out until it has had traffic")
{
	CHECK_FALSE(carry(30s, {}).is_blocked);
	const StageVerdict idle = carry(10min, {});
	CHECK(idle.is_blocked);
	CHECK(idle.why == "canary dp has had too little traffic to test the revision");
	CHECK(carry(30s, {.allowed = 1}).kind == StageVerdict::Kind::advance);
}

TEST_CASE_FIXTURE(Canary, "without canaries, an idle wave holds the roll-out")
{
	plan.clear_canaries();
	plan.set_waves(0, 99);
	plan.add_waves(100);
	CHECK(carry(2min, {}).is_blocked);
}

TEST_CASE_FIXTURE(Canary, "a canary that reboots keeps its baseline and repeats the soak")
{
	carry(50s, {.allowed = 1});
	node.traffic = {};
	node.restart();
	CHECK(carry(40s, {.denied_packets = 5, .allowed = 1}).why == "soaking");
	SUBCASE("with the usual denials")
	{
		CHECK(carry(40s, {.denied_packets = 5, .allowed = 1}).kind == StageVerdict::Kind::advance);
	}
	SUBCASE("with more denials")
	{
		CHECK(carry(20s, {.denied_packets = 80, .allowed = 1}).kind == StageVerdict::Kind::go_back);
	}
}

TEST_CASE_FIXTURE(Canary, "a canary that has lost its baseline proves nothing")
{
	node.disk.files.erase("/cache/baseline");
	node.restart();
	CHECK(carry(5min, {.allowed = 1}).why == "canary dp has no earlier traffic to compare with");
}

TEST_CASE_FIXTURE(Canary, "denied DNS queries stop the roll-out")
{
	CHECK(carry(40s, {.denied_queries = 1, .allowed = 1}).why.contains("DNS queries were denied"));
}

TEST_CASE_FIXTURE(Canary, "one lost name stops the roll-out, and only that of its revision")
{
	const v1::Release bad = world.release;
	node.restart();
	REQUIRE(node.status().stable);
	CHECK(unpack_bundle(*node.status().stable)->document == "good");
	node.subscriber->report_lost_name(bad, "shop.example");
	CHECK(carry(1s, {}).why.starts_with("dp denies shop.example"));
	stage();
	node.subscriber->report_lost_name(bad, "shop.example");
	CHECK(carry(1s, {}).why == "soaking");
}

TEST_CASE_FIXTURE(Canary, "the denials of a revision that was rolled back do not excuse the next attempt")
{
	for (const bool misses_rollback : {false, true, false}) {
		CHECK(carry(5min, {.denied_packets = 20, .allowed = 1}).kind == StageVerdict::Kind::go_back);
		if (misses_rollback)
			parent.kill();
		world.publish({}, "good");
		world.run(2s);
		stage();
		parent.restart();
	}
}
