// Tests the admission to a fabric, and the rotation of its shared key.
#include "world.h"

#include "base/text.h"

#include <doctest/doctest.h>

#include <set>

using namespace neuwerk;
using namespace neuwerk::fabric;

namespace {

const std::string next_key(32, 'n');

} // namespace

TEST_CASE("another key, another fabric and another release stay outside")
{
	World world(3);
	REQUIRE(world.form());
	world.add().settings.shared_keys = {next_key};
	world.add().settings.fabric = "other";
	world.add().settings.release = "1.3.0";
	world.add().settings.release = "1.2.9";
	for (std::size_t index = 3; index < 7; index++)
		world[index].start();
	world.run(1min);
	CHECK(world[0]->members().size() == 4);
	CHECK(world[6].status().up_count == 3);
	CHECK(world[0].status().counters.foreign > 0);
	CHECK(world[0].last_reason == "release 1.3.0 does not go with 1.2.3");
	CHECK(world[5].last_reason == world[0].last_reason);
}

TEST_CASE("a member that is older than the previous release stays outside, and both sides name the upgrade")
{
	const std::array releases{"0.1.0+20270105120000.g1a2b3c4d", "0.1.0+20270104193011.ga7187f3e", "0.1.0",
				  "0.1.0+20270104191407.ge321885a"};
	World world(1);
	for (std::size_t index = 0; index < releases.size(); index++) {
		auto &settings = index == 0 ? world[0].settings : world.add().settings;
		settings.release = releases[index];
		settings.requires_same_release = false;
		world[index].start();
	}
	world.run(1min);
	CHECK(world[0]->members().size() == 3);
	CHECK(world[0].last_reason ==
	      "release 0.1.0+20270104191407.ge321885a is too old: upgrade all nodes to "
	      "0.1.0+20270104193011.ga7187f3e first");
	CHECK(world[3].last_reason == world[0].last_reason);
}

TEST_CASE("the key is rotated under events and loss: no member fails, nothing is lost, the old key is gone")
{
	World world(5);
	REQUIRE(world.form());
	world.loss = 0.05;
	const KeyId old_id = world[0]->members()[0].key_ids[0];
	std::size_t emitted = 0;
	const auto work = [&] {
		for (int step = 0; step < 20; step++, world.run(100ms))
			REQUIRE(world[emitted++ % 5]->emit({"custom.load"}));
	};
	const KeyId new_id = world[0]->add_key(next_key).value();
	CHECK(world[0]->use_key(new_id).error().what.contains("add it there first"));
	CHECK(world[0]->remove_key(old_id).error().kind == ErrorKind::conflict);
	for (const auto &step : std::vector<std::function<bool(Machine &)>>{
		     [&](Machine &each) { return each->add_key(next_key).has_value(); },
		     [&](Machine &each) { return each->use_key(new_id).has_value(); },
		     [&](Machine &each) { return each->remove_key(old_id).has_value(); }})
		for (Machine &machine : world.machines) {
			REQUIRE(step(machine));
			work();
		}
	std::set<KeyId> seen;
	world.filter = [&](auto, auto, TransportKind, const std::string &frame) {
		return seen.insert(key_id_of(frame)), false;
	};
	world.run(1min);
	CHECK(seen == std::set{new_id});
	CHECK(world.count(Notice::Kind::down) + world.count(Notice::Kind::rejoined) == 0);
	CHECK(world.all([&](const Machine &each) { return each.events.size() == emitted; }));
}

TEST_CASE("the key is rotated by two rounds of restarts, the first with both keys")
{
	World world(4);
	REQUIRE(world.form());
	for (const auto &ring : {std::vector{next_key, world[0].settings.shared_keys[0]}, {next_key}})
		for (Machine &machine : world.machines) {
			machine.settings.shared_keys = ring;
			machine.start();
			world.run(15s);
			CHECK(world.is_whole());
			CHECK(world.count(Notice::Kind::down) == 0);
		}
}

TEST_CASE("settings that cannot work are refused by name")
{
	const auto refusal = [](const std::function<void(Settings &)> &spoil) {
		World world(2);
		spoil(world[0].settings);
		return Fabric::start(world[0].settings, world[0], world[0]).error().what;
	};
	CHECK(refusal([](Settings &each) { each.shared_keys[0].pop_back(); }) ==
	      "fabric \"test\": it needs 1 to 4 shared keys of 32 bytes");
	CHECK(refusal([](Settings &each) { each.endpoint.address = {}; }).contains("0.0.0.0:9450"));
	CHECK(refusal([](Settings &each) {
		      each.zone.resize(65, 'z');
	      }).ends_with("the zone has 65 bytes, the limit is 64"));
	CHECK(refusal([](Settings &each) {
		      each.maps.push_back(each.maps[0]);
	      }).ends_with("map cache: it is there twice"));
	CHECK(refusal([](Settings &each) { each.maps[0].name = "/events"; }).ends_with("no slash"));
	CHECK(refusal([](Settings &each) { each.node_key.public_key[0] ^= 1; }).ends_with("no Ed25519 pair"));
}
