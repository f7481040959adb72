// Tests staged roll-outs, which depend on the reports of simulated data planes.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

using Kind = StageVerdict::Kind;

struct Staged {
	World world;
	v1::RolloutPlan plan = default_plan();
	std::uint64_t denied_by_new_per_s = 10; // the old policy denies 10
	std::vector<long> reached;              // nodes, after each stage

	Staged()
	{
		world.add("cp");
		world.add_many(100, {{"cp"}});
		world.publish();
		for (int second = 0; second < 600; second++)
			pass_second();
		plan.add_canaries("dp7");
		plan.add_waves(30);
		plan = checked_plan(plan, world.fleet()).value();
	}
	void pass_second()
	{
		for (auto &[name, node] : world.machines)
			node.traffic.denied_packets +=
				node.enforced.version() == 2 ? denied_by_new_per_s : 10;
		world.run(1s);
	}
	// Returns why the roll-out stopped, or the empty string if it reached all nodes.
	std::string roll_out()
	{
		world.publish(audience_of(plan, 0));
		for (std::uint32_t stage = 0; stage < stage_count(plan); stage++) {
			world.offer.audience = audience_of(plan, stage);
			world.update_control_planes();
			StageVerdict verdict{Kind::wait};
			for (Duration watched{}; verdict.kind == Kind::wait && watched < 10min;
			     watched += 1s, pass_second())
				verdict = evaluate_stage(plan, stage, world.release, world.fleet(), watched);
			reached.push_back(std::ranges::count_if(world.machines, [](const auto &entry) {
				return entry.second.enforced.version() == 2;
			}));
			if (verdict.kind != Kind::advance)
				return verdict.why;
		}
		return {};
	}
};

} // namespace

TEST_CASE_FIXTURE(
	Staged, "canary, wave and all follow each soak, and a node that was already offline delays no stage")
{
	world["dp3"].kill();
	world.run(1s);
	denied_by_new_per_s = 18;
	world.after(5s, [&] { world.add("new", {{"cp"}}); });
	world.after(9s, [&] { CHECK(world["new"].enforced.version() == 1); });
	const Instant begin = world.clock.now();
	CHECK(roll_out() == "");
	CHECK(reached.at(0) == 1);
	CHECK(reached.at(1) == doctest::Approx(30).epsilon(0.35));
	CHECK(reached.at(2) == 100);
	CHECK(in_ms(world.clock.now() - begin) >= 180'000);
	CHECK(in_ms(world.clock.now() - begin) <= 220'000);
}

TEST_CASE_FIXTURE(Staged, "a refusal stops the roll-out, unless the plan tolerates that many")
{
	world["dp7"].unloadable_version = 2;
	SUBCASE("none")
	{
		CHECK(roll_out() == "refused by dp7: not_loadable: the policy does not fit");
		CHECK(reached == std::vector<long>{0});
	}
	SUBCASE("one")
	{
		plan.set_max_failures(1);
		CHECK(roll_out() == "");
	}
}

TEST_CASE_FIXTURE(Staged, "a rise of denied packets stops the roll-out, unless it is expected")
{
	denied_by_new_per_s = 25;
	SUBCASE("by default")
	{
		CHECK(roll_out().contains("packets were denied where the hour before lets expect"));
		CHECK(reached == std::vector<long>{1});
	}
	SUBCASE("expected")
	{
		plan.set_max_denied_percent(0);
		CHECK(roll_out() == "");
	}
}

TEST_CASE_FIXTURE(Staged, "a canary that falls silent stops the roll-out, also just before the soak is over")
{
	world.after(55s, [&] { world["dp7"].unplug(); });
	CHECK(roll_out() == "not confirmed by dp7: silent since it took the revision");
	CHECK(reached == std::vector<long>{1});
}

TEST_CASE_FIXTURE(Staged, "a node that crashes on the bundle stops the roll-out")
{
	Machine &node = world["dp50"];
	node.meddle = [&](v1::ControlMessage &) { node.unplug(); };
	CHECK(roll_out().starts_with("not confirmed by dp50: not heard for "));
}

TEST_CASE_FIXTURE(Staged, "no stage completes while no node reports")
{
	plan.clear_canaries();
	world["cp"].unplug();
	world["cp"].restart();
	CHECK(roll_out() == "no data plane is heard");
}

TEST_CASE_FIXTURE(Staged, "a plan that cannot work is refused")
{
	const auto refusal_of = [&](const std::function<void(v1::RolloutPlan &)> &spoil) {
		v1::RolloutPlan spoilt = plan;
		spoil(spoilt);
		const auto checked = checked_plan(spoilt, world.fleet());
		return checked ? "" : checked.error().what;
	};
	CHECK(refusal_of([](auto &each) {
		      each.add_canaries("dq7");
	      }).starts_with("canary: no data plane 'dq7'"));
	CHECK(refusal_of([](auto &each) { each.add_waves(50); }).starts_with("waves: "));
	CHECK(refusal_of([](auto &each) { each.set_max_denied_percent(2); }).starts_with("max_denied: "));
}
