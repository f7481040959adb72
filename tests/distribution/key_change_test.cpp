// Tests how data planes follow a rotation of the key that signs bundles.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Rotating {
	World world;
	const crypto::SigningKey first_key = world.key;
	Machine &parent = world.add("cp");
	Machine &pinned = world.add("pinned", {{"cp"}});
	Machine &relay = world.add("relay", {.parents = {"cp"}, .is_relay = true});
	Machine &configured = world.add("configured", {.parents = {"relay"}, .knows_key = true});

	Rotating()
	{
		world.publish();
		REQUIRE(world.converges(30s));
	}
	void sign_with(crypto::SigningKey key)
	{
		world.key = std::move(key);
		world.publish();
		world.run(5s);
	}
	void rotate()
	{
		crypto::SigningKey next = crypto::generate_signing_key();
		REQUIRE(add_key_change(*world.welcome.mutable_key_changes(), world.key, next.public_key));
		sign_with(std::move(next));
	}
	// The node's configuration still names the first key.
	void restart(Machine &machine)
	{
		const crypto::SigningKey current = std::exchange(world.key, first_key);
		machine.restart();
		world.key = current;
	}
	void check_all_trust(const crypto::SigningKey &key, std::uint64_t version)
	{
		for (const Machine *machine : {&pinned, &relay, &configured}) {
			CAPTURE(machine->name);
			CHECK(machine->status().report.signing_key() == key.public_key);
			CHECK(machine->enforced.version() == version);
		}
	}
};

} // namespace

TEST_CASE_FIXTURE(Rotating,
		  "pinned and configured keys follow a rotation without a refusal, also behind a relay")
{
	rotate();
	check_all_trust(world.key, 2);
	CHECK(parent.distributor->numbers().refusals.empty());
	CHECK(relay.distributor->numbers().refusals.empty());
	CHECK_FALSE(configured.status().cut_off_since.has_value());
}

TEST_CASE_FIXTURE(Rotating, "a node that was off follows several rotations")
{
	pinned.kill();
	configured.kill();
	rotate();
	rotate();
	relay.restart();
	restart(pinned);
	restart(configured);
	REQUIRE(world.converges(2min));
	check_all_trust(world.key, 3);
}

TEST_CASE_FIXTURE(Rotating, "the former key signs nothing that a node accepts, also after a restart")
{
	rotate();
	const crypto::SigningKey second_key = world.key;
	configured.setup.parents = {"cp"};
	for (Machine *machine : {&pinned, &relay, &configured})
		restart(*machine);
	world.welcome.clear_key_changes();
	sign_with(first_key);
	rotate(); // from the first key to one that its thief has made
	world.run(1min);
	check_all_trust(second_key, 2);
	CHECK(configured.refusal() == "bad_signature");
}

TEST_CASE_FIXTURE(Rotating, "a change without the signature of the trusted key is ignored")
{
	const crypto::SigningKey forged = crypto::generate_signing_key();
	REQUIRE(add_key_change(*world.welcome.mutable_key_changes(),
			       {first_key.public_key, forged.private_pkcs8}, forged.public_key));
	sign_with(forged);
	check_all_trust(first_key, 1);
	CHECK(pinned.refusal() == "bad_signature");
}

TEST_CASE_FIXTURE(Rotating, "a parent that withholds earlier changes does not bring the configured key back")
{
	rotate();
	world.welcome.clear_key_changes();
	rotate();
	restart(configured);
	check_all_trust(world.key, 3);
}

TEST_CASE("the number of rotations is limited")
{
	v1::KeyChanges all;
	const crypto::SigningKey key = crypto::generate_signing_key();
	for (int count = 0; count < key_change_limit_count; count++)
		REQUIRE(add_key_change(all, key, key.public_key));
	CHECK(add_key_change(all, key, key.public_key).error().kind == ErrorKind::resource_exhausted);
}
