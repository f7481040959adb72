// Tests a data plane that starts without any control plane.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Cached {
	World world;
	Machine &parent = world.add("cp");
	Machine &node = world.add("dp", {.parents = {"cp"}, .compiled_for = "usual networks"});

	Cached()
	{
		for (int version = 1; version <= 5; version++, world.run(1s))
			world.publish();
	}
	std::uint64_t version_after_restart()
	{
		node.restart();
		return node.enforced.version();
	}
};

} // namespace

TEST_CASE_FIXTURE(Cached, "each damaged generation falls back to the previous one, three times")
{
	parent.kill();
	CHECK(version_after_restart() == 5);
	CHECK(node.got_tables);
	node.disk.files["/cache/config.compiled"].back() ^= 1;
	CHECK(version_after_restart() == 5);
	node.disk.files["/cache/config.yaml"][0] ^= 1;
	CHECK(version_after_restart() == 4);
	CHECK(node.status().report.cache_error().starts_with(
		"/cache/config.yaml was not loaded: hash_mismatch"));
	node.disk.files["/cache/history/1"].resize(20);
	CHECK(version_after_restart() == 3);
	node.unloadable_version = 3; // as after an upgrade
	CHECK(version_after_restart() == 2);
	node.disk.files["/cache/history/3"].clear();
	CHECK(version_after_restart() == 0);
	parent.start();
	CHECK(world.converges(1s));
	CHECK(node.status().report.cache_error() == "");
	CHECK(version_after_restart() == 5);
}

TEST_CASE("power lost at any step of a save leaves the old bundle or the new one")
{
	for (int steps = 0;; steps++) {
		Cached cached;
		cached.node.disk.changes_left = steps;
		cached.world.publish();
		REQUIRE(cached.world.converges(1s));
		const bool is_saved = cached.node.status().report.cache_error().empty();
		CHECK(cached.version_after_restart() >= (is_saved ? 6 : 5));
		if (is_saved) {
			CHECK(steps > 10);
			break;
		}
	}
}

TEST_CASE_FIXTURE(Cached,
		  "with a full disk the policy is enforced, the fault reported, and the cache written later")
{
	node.disk.changes_left = 0;
	world.publish();
	CHECK(world.converges(1s));
	world.run(1min);
	CHECK(world.listed("dp").report().cache_error() ==
	      "the cache is out of date: No space left on device");
	parent.kill();
	node.disk.changes_left.reset();
	world.run(Subscriber::save_retry + 1s);
	CHECK(version_after_restart() == 6);
}

TEST_CASE_FIXTURE(Cached, "a node that drains still does after a restart")
{
	world.welcome.mutable_directives()->add_drained("dp");
	world.update_control_planes();
	world.run(1s);
	CHECK(world.listed("dp").report().is_draining());
	node.restart();
	CHECK(node.status().report.is_draining());
	world.welcome.clear_directives();
	world.update_control_planes();
	world.run(1s);
	CHECK_FALSE(node.status().report.is_draining());
}

TEST_CASE_FIXTURE(Cached,
		  "a new node takes a bundle from a neighbour, and goes on asking for its control plane")
{
	world.add("neighbour", {.parents = {"cp"}, .is_relay = true});
	world.run(1s);
	parent.kill();
	world.add("empty", {.parents = {"cp"}, .is_relay = true});
	world.add_many(8, {.parents = {"cp"}, .neighbours = {"empty", "neighbour"}, .knows_key = true});
	world.run(1s);
	world["empty"].kill();
	CHECK(world.converges(0s));
	CHECK_FALSE(world["dp0"].status().is_connected);
	parent.start();
	CHECK(world.within(1min, [&] { return parent.distributor->numbers().streams == 10; }));
}
