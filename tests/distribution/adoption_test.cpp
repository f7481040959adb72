// Tests when a data plane accepts the signing key of a reinstalled control plane.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Installed {
	World world;
	Machine &parent = world.add("cp");
	Machine &node = world.add("dp", {{"cp"}});
	Machine &configured = world.add("configured", {.parents = {"cp"}, .knows_key = true});
	v1::TrustList list;

	Installed()
	{
		list.set_control_plane_key("cp");
		world.welcome.mutable_directives()->add_drained("dp");
		offer_trust(parent);
		for (int version = 1; version <= 3; version++, world.run(1s))
			world.publish();
	}
	void offer_trust(Machine &from)
	{
		from.distributor->offer_trust(sign_trust_list(list, world.key.private_pkcs8).value());
		world.run(2s);
	}
	void reinstall(bool adopts, std::uint64_t epoch = 2)
	{
		parent.kill();
		world.key = crypto::generate_signing_key();
		world.welcome.Clear();
		world.welcome.set_adopts(adopts);
		world.release.Clear();
		world.release.set_epoch(epoch);
		world.publish();
		parent.start();
		world.run(10s);
	}
};

} // namespace

TEST_CASE_FIXTURE(Installed,
		  "a reinstalled control plane changes nothing before an operator adopts the fleet")
{
	node.restart();
	reinstall(false);
	CHECK(node.enforced.version() == 3);
	CHECK(node.status().report.is_draining());
	CHECK(world.listed("dp").report().is_adoptable());
	reinstall(true);
	CHECK(node.enforced.version() == 1);
	CHECK_FALSE(node.status().cut_off_since.has_value());
	CHECK(configured.refusal() == "bad_signature");
	CHECK_FALSE(world.listed("configured").report().is_adoptable());
	node.restart();
	CHECK(node.enforced.version() == 1);
}

TEST_CASE_FIXTURE(Installed, "a certificate that no trusted list has named cannot replace the key")
{
	Machine &other = world.add("former-relay");
	node.setup.parents = {"former-relay"};
	node.restart();
	offer_trust(other); // It passes the genuine list on.
	REQUIRE(node.status().is_connected);
	reinstall(true);
	list.set_control_plane_key("former-relay");
	offer_trust(other);
	world.run(5min);
	CHECK(node.refusal() == "bad_signature");
	CHECK(node.enforced.version() == 3);
}

TEST_CASE_FIXTURE(Installed, "a newly configured key leaves the cached policy active until a new one arrives")
{
	reinstall(false, 0);
	configured.restart();
	CHECK(configured.enforced.version() == 3);
	configured.enforced.Clear(); // The simulator forbids a lower version.
	world.run(1s);
	CHECK(configured.enforced.version() == 1);
	CHECK(configured.status().report.cache_error() == "");
}

TEST_CASE("a power failure at any step of a key change leaves a policy")
{
	bool is_saved = false;
	for (int steps = 0; !is_saved; steps++) {
		Installed fleet;
		fleet.node.disk.changes_left = steps;
		fleet.reinstall(true);
		REQUIRE(fleet.node.enforced.version() == 1);
		is_saved = fleet.node.status().report.cache_error().empty();
		fleet.node.restart();
		CHECK(std::set<std::uint64_t>{1, 3}.contains(fleet.node.enforced.version()));
		CHECK(fleet.world.within(5s, [&] { return fleet.node.enforced.version() == 1; }));
	}
}

TEST_CASE_FIXTURE(Installed,
		  "data planes return a lost revocation, also after another restart of their parent")
{
	list.add_revoked_nodes()->set_node_id("stolen");
	offer_trust(parent);
	CHECK(parent.distributor->take_lost_trust().empty());
	list.clear_revoked_nodes();
	list.set_index(9);
	for (int start = 0; start < 2; start++) {
		parent.restart();
		offer_trust(parent);
		world.run(1min);
		CHECK(parent.distributor->take_lost_trust().size() == 1);
	}
}

TEST_CASE_FIXTURE(Installed, "a replaced TLS key expires, and its holder cannot bring an older list back")
{
	const v1::TrustList older = list;
	list.set_control_plane_key("renewed");
	list.set_valid_until_ms(TrustCache::control_plane_memory_ms + 1);
	offer_trust(parent);
	list = older;
	offer_trust(parent);
	reinstall(true);
	CHECK(node.refusal() == "bad_signature");
}
