// Tests data planes behind relays.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Site {
	World world;
	Machine &control_plane = world.add("cp");
	Machine &left = world.add("left", {.parents = {"cp"}, .is_relay = true});
	Machine &right = world.add("right", {.parents = {"cp"}, .is_relay = true});
	Machine &node = world.add("dp", {.parents = {"left", "right"}, .knows_key = true});

	Site()
	{
		world.publish();
		world.run(2min);
		REQUIRE(world.converges(0s));
	}
};

} // namespace

TEST_CASE_FIXTURE(Site, "a node whose relay falls silent fails over to the other one within 15 s")
{
	const std::string first = node.status().address;
	CHECK(world.listed("dp").via() == first);
	world[first].unplug();
	world.publish();
	world.run(15s);
	CHECK(node.enforced.version() == 2);
	CHECK(world.listed("dp").via() != first);
	node.kill();
	world.run(1s);
	CHECK(is_stale(world.listed("dp")));
}

TEST_CASE_FIXTURE(Site, "a relay that alters bundles is refused, and left for the other one")
{
	node.meddle = [&, bad = node.status().address](v1::ControlMessage &message) {
		if (message.has_bundle() && node.status().address == bad)
			message.mutable_bundle()->set_document(packed("allow all"));
	};
	world.publish();
	world.run(1s);
	CHECK(world.listed("dp").report().refusal().code() == "hash_mismatch");
	CHECK(world.converges(12s));
}

TEST_CASE_FIXTURE(Site, "a chain may have two relays, but not three")
{
	world.add("second", {.parents = {"left"}, .is_relay = true, .knows_key = true});
	world.add_many(600, {.parents = {"second"}, .knows_key = true});
	CHECK(world.converges(30s));
	const Machine &third =
		world.add("third", {.parents = {"second"}, .is_relay = true, .knows_key = true});
	control_plane.restart();
	world.run(10s);
	CHECK(third.status().last_error.starts_with("FAILED_PRECONDITION: at most 2 relays"));
	CHECK(world.fleet().nodes_size() == 605);
	CHECK(control_plane.distributor->numbers().stale_nodes == 1);
	CHECK(world.listed("dp599").via() == "left");
}

TEST_CASE_FIXTURE(Site, "relays that name each other reconnect to the control plane")
{
	left.setup.parents = {"cp", "right"};
	right.setup.parents = {"cp", "left"};
	control_plane.kill();
	left.restart();
	right.restart();
	world.run(10min);
	CHECK(node.status().cut_off_since.has_value());
	control_plane.start();
	world.publish();
	CHECK(world.converges(3min));
}

TEST_CASE_FIXTURE(Site, "a relay cannot introduce the signing key")
{
	Machine &fresh = world.add("fresh", {{"left"}});
	fresh.meddle = [&](v1::ControlMessage &message) {
		if (message.has_welcome())
			message.mutable_welcome()->set_signing_key(world.key.public_key);
	};
	world.run(1s);
	CHECK(fresh.refusal() == "unknown_key");
}

TEST_CASE_FIXTURE(Site, "relays refuse a revoked node, also after a restart without a control plane")
{
	world.welcome.mutable_directives()->add_revoked("dp");
	world.update_control_planes();
	world.run(1s);
	CHECK_FALSE(node.status().is_connected);
	control_plane.kill();
	left.restart();
	right.restart();
	world.run(2min);
	CHECK(node.status().last_error == "PERMISSION_DENIED: node dp is revoked");
}

TEST_CASE_FIXTURE(Site, "only relays get a re-signed bundle, so that they can serve new nodes")
{
	v1::Manifest manifest = world.offer.newest->manifest();
	manifest.set_valid_until_ms(world.now_ms() + in_ms(90 * 24h));
	world.offer.newest = std::make_shared<const Payload>(
		*sign_bundle(manifest, {world.documents[world.release.hash()]}, world.key.private_pkcs8));
	world.update_control_planes();
	world.run(1s);
	world.add("later", {.parents = {"left"}, .knows_key = true}).clock_error_ms = in_ms(60 * 24h);
	CHECK(world.converges(1s));
	CHECK(world.listed("dp").bundles_sent() == 1);
}
