// Tests which bundles each node receives, and which a data plane refuses.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Pair {
	World world;
	Machine &parent = world.add("cp");
	Machine &node = world.add("dp", {.parents = {"cp"}, .compiled_for = "usual networks"});
	Bundle first = world.publish();

	Pair()
	{
		world.run(1s);
		REQUIRE(node.enforced.version() == 1);
	}
};

} // namespace

TEST_CASE_FIXTURE(Pair, "a change is enforced within a second, and no node is sent what it has")
{
	const Machine &other = world.add("other", {.parents = {"cp"}, .compiled_for = "other networks"});
	world.publish();
	CHECK(world.converges(1s));
	CHECK(node.got_tables);
	CHECK_FALSE(other.got_tables);
	world.run(1s);
	CHECK(world.listed("dp").report().release().hash() == hash_of(node.disk.files["/cache/config.yaml"]));
	node.restart();
	parent.restart();
	world.run(1min);
	CHECK(parent.distributor->numbers().streams == 2);
	CHECK(parent.distributor->numbers().bytes_sent == 0);
	world.publish({}, world.documents[world.release.hash()]); // the simulator fails on a resent document
	CHECK(world.converges(1s));
}

TEST_CASE("the hash is XXH64 with seed 0")
{
	CHECK(hex_of(hash_of("")) == "ef46db3751d8e999");
}

TEST_CASE("of 50 changes in 200 ms each node enforces the first and the last")
{
	World world;
	world.add("cp");
	world.add_many(20, {{"cp"}});
	world.run(1s);
	for (int change = 0; change < 50; change++, world.run(4ms))
		world.publish();
	CHECK(world.converges(1s));
	for (const auto &[name, node] : world.machines)
		CHECK(node.enforce_count <= 2);
}

TEST_CASE_FIXTURE(Pair, "a bundle that is altered in transit leaves the previous policy active")
{
	const crypto::SigningKey forger = crypto::generate_signing_key();
	const std::pair<const char *, std::function<void(v1::SignedBundle &)>> attacks[] = {
		{"hash_mismatch", [](auto &wire) { wire.mutable_document()->back() ^= 1; }},
		{"hash_mismatch", [](auto &wire) { wire.mutable_document()->pop_back(); }},
		{"hash_mismatch", [](auto &wire) { wire.clear_document(); }},
		{"hash_mismatch", [](auto &wire) { wire.mutable_compiled()->back() ^= 1; }},
		{"bad_signature", [](auto &wire) { wire.mutable_manifest()->back() ^= 1; }},
		{"bad_signature", [](auto &wire) { wire.clear_signature(); }},
		{"bad_signature",
		 [&](auto &wire) {
			 wire = sign_bundle(world.offer.newest->manifest(), {"allow all"},
					    forger.private_pkcs8)
					->wire;
		 }},
		{"version_rollback", [&](auto &wire) { wire = first.wire; }},
	};
	for (const auto &attack : attacks) {
		node.meddle = [&](v1::ControlMessage &message) {
			if (message.has_bundle())
				attack.second(*message.mutable_bundle());
			else
				message.mutable_welcome()->set_signing_key(forger.public_key);
		};
		node.restart(); // key and version are on its disk
		world.publish();
		world.run(20s);
		CHECK(node.enforced.version() == world.release.version() - 1);
		CHECK(delivery_of(world.listed("dp"), world.release, {}).why.starts_with(attack.first));
		node.meddle = nullptr;
		CHECK(world.converges(15s)); // it is sent again
		CHECK(node.refusal() == "");
	}
	CHECK(parent.distributor->numbers().refusals["hash_mismatch"] == 4);
}

TEST_CASE_FIXTURE(Pair, "what a node cannot load is tried ever more rarely, and the next version at once")
{
	node.unloadable_version = 2;
	world.publish();
	world.run(1h);
	CHECK(node.refusal() == "not_loadable");
	CHECK(world.listed("dp").bundles_sent() == 1 + 7); // after 0, 30, 90, 210, 450, 930 and 1890 s
	world.publish();
	CHECK(world.converges(1s));
}

TEST_CASE_FIXTURE(Pair, "an expired bundle is not adopted, but an enforced one never expires")
{
	node.clock_error_ms = in_ms(31 * 24h);
	node.restart();
	world.publish();
	world.run(1s);
	CHECK(node.refusal() == "expired");
	CHECK(node.enforced.version() == 1);
	node.clock_error_ms = -world.now_ms(); // 1970
	CHECK(world.converges(1min));
}

TEST_CASE_FIXTURE(Pair, "a control plane that was rolled back is followed only with a mark or in a new epoch")
{
	world.release.set_version(8);
	const Bundle ninth = world.publish();
	world.run(1s);
	world.release.set_version(2);
	world.publish();
	CHECK_FALSE(world.converges(5min));
	CHECK(delivery_of(world.listed("dp"), world.release, {}).kind == Delivery::Kind::ahead);
	CHECK(node.refusal() == ""); // it is not even sent
	SUBCASE("mark")
	{
		world.release.set_rollback(1);
	}
	SUBCASE("epoch")
	{
		world.release.set_epoch(2);
	}
	world.publish();
	CHECK(world.converges(1s));
	node.meddle = [&](v1::ControlMessage &message) { *message.mutable_bundle() = ninth.wire; };
	world.publish();
	world.run(1s);
	CHECK(node.refusal() == "version_rollback");
}

TEST_CASE("nodes that do not answer hold the window for two seconds, not for ever")
{
	World world;
	world.limits.window_bytes = 1;
	const Machine &parent = world.add("cp");
	world.add_many(3, {{"cp"}});
	world.run(1s);
	world["dp0"].unplug();
	world.publish();
	world.run(1s);
	CHECK(parent.distributor->numbers().bundles_sent == 1);
	world.publish(); // dp0 still owes an answer
	CHECK(world.within(3s, [&] { return world["dp2"].enforced.version() == 2; }));
	world.run(5s);
	CHECK(world.listed("dp0").bundles_sent() == 1);
}

TEST_CASE("10,000 data planes: a storm is bounded, and only those of a lost control plane move")
{
	World world;
	const std::vector<std::string> parents = {"a", "b", "c"};
	for (const std::string &name : parents)
		world.add(name);
	const auto numbers = [&](const std::string &name) { return world[name].distributor->numbers(); };
	world.publish();
	world.add_many(10'000, {parents});
	world.run(5s);
	for (const std::string &name : parents) {
		CHECK(numbers(name).streams == doctest::Approx(3333).epsilon(0.05));
		CHECK(numbers(name).bundles_sent == doctest::Approx(6 * 200).epsilon(0.05));
	}
	CHECK(world.converges(15s));
	const std::size_t lost = numbers("a").streams;
	world["a"].kill();
	world.run(2s);
	CHECK(numbers("b").streams + numbers("c").streams == 10'000);
	CHECK(numbers("b").bundles_sent + numbers("c").bundles_sent == 10'000 - lost);
	CHECK(world.connection_count == 10'000 + lost);
	world.publish();
	CHECK(world.converges(1s));
}
