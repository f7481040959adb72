// Tests that a data plane keeps the deadline of an unconfirmed revision itself.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

// Version 2 awaits its confirmation for a minute.
struct Branch {
	Branch()
	{
		world.publish();
		REQUIRE(world.converges(20s));
		world.confirm_within = 60s;
		push();
	}
	void push()
	{
		world.publish();
		REQUIRE(world.converges(2s));
	}
	std::uint64_t version_after(Duration time)
	{
		world.run(time);
		return node.enforced.version();
	}

	World world;
	Machine &centre = world.add("cp");
	Machine &relay = world.add("relay", {.parents = {"cp"}, .is_relay = true});
	Machine &node = world.add("dp", {.parents = {"relay"}, .knows_key = true});
};

} // namespace

TEST_CASE_FIXTURE(Branch, "a node that is cut off rolls back at the deadline, and converges later")
{
	node.unplug();
	CHECK(version_after(40s) == 2);
	node.restart();
	CHECK(version_after(15s) == 2);
	CHECK(version_after(10s) == 1);
	node.restart();
	node.is_plugged = true;
	CHECK(version_after(5min) == 1); // The control plane still offers the unconfirmed release.
	world.confirm();
	CHECK(version_after(10min) == 2);
}

TEST_CASE_FIXTURE(Branch, "a confirmation passes a relay, and outlasts a restart")
{
	world.confirm();
	world.run(2s);
	node.unplug();
	node.restart();
	CHECK(version_after(2min) == 2);
}

TEST_CASE_FIXTURE(Branch, "a node that boots late, or with its clock set back, never enforces the release")
{
	node.unplug();
	node.kill();
	SUBCASE("late")
	{
		world.run(2min);
	}
	SUBCASE("set back")
	{
		node.clock_error_ms = -in_ms(24h);
	}
	node.start();
	CHECK(node.enforced.version() == 1);
	CHECK(node.enforce_count == 3);
}

TEST_CASE_FIXTURE(Branch, "a chain of pushes returns to the last confirmed one, under any clock")
{
	std::uint64_t expected = 1;
	SUBCASE("none is confirmed") {}
	SUBCASE("the next push overtakes a confirmation")
	{
		world.confirmed_version = expected = 2;
	}
	SUBCASE("the clock is ahead")
	{
		node.clock_error_ms = in_ms(24h);
	}
	for (int i = 0; i < 5; i++) {
		world.publish();
		REQUIRE(world.converges(10s));
	}
	node.unplug();
	CHECK(version_after(55s) == 7);
	CHECK(version_after(10s) == expected);
}

TEST_CASE_FIXTURE(Branch, "a node without an earlier bundle returns to its boot policy")
{
	Machine &fresh = world.add("fresh", {.parents = {"cp"}});
	REQUIRE(world.converges(2s));
	world.run(2min);
	CHECK(fresh.enforced.version() == 0);
	fresh.restart();
	world.run(10s);
	CHECK_FALSE(fresh.status().report.has_release());
}

TEST_CASE("a fallback of format 1 keeps its deadline")
{
	MemoryDisk disk;
	BundleCache cache(disk, "/cache");
	REQUIRE(cache.write_file("fallback", "\x08\x01\x1a\x02\x18\x02\x20\x0a\x28\x64"));
	ConfirmTimer timer;
	timer.load(cache);
	Bundle active;
	active.manifest.mutable_release()->set_version(2);
	active.manifest.set_confirm_by_ms(1);
	active.wire.set_manifest(active.manifest.SerializeAsString());
	CHECK_FALSE(timer.expire_if_due(&active, 99));
	CHECK(timer.expire_if_due(&active, 100));
}
