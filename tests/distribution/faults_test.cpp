// Injects random faults and changes. The invariants of world.h must hold, and all nodes must converge.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

void flip_bit(std::string &bytes, std::mt19937 &random)
{
	if (bytes.empty())
		return;
	char &byte = bytes[random() % bytes.size()];
	byte = static_cast<char>(byte ^ 1 << random() % 8);
}

void mend(Machine &machine)
{
	machine.is_plugged = true;
	machine.meddle = nullptr;
	machine.disk.changes_left.reset();
	machine.clock_error_ms = 0;
	if (!machine.subscriber && !machine.distributor)
		machine.start();
}

void strike(World &world, const std::vector<Bundle> &seen)
{
	std::mt19937 &random = world.random;
	const auto any_of = [&](auto &map) -> auto & {
		return std::next(map.begin(), static_cast<long>(random() % map.size()))->second;
	};
	Machine &machine = any_of(world.machines);
	const auto meddle = [&](v1::ControlMessage &message) {
		if (!message.has_bundle())
			return;
		v1::SignedBundle &wire = *message.mutable_bundle();
		std::string *parts[] = {wire.mutable_manifest(), wire.mutable_signature(),
					wire.mutable_document(), wire.mutable_compiled()};
		flip_bit(*parts[random() % std::size(parts)], random);
		if (random() % 2 == 0)
			wire = seen[random() % seen.size()].wire;
	};
	const std::function<void()> faults[] = {
		[&] { machine.kill(); },
		[&] { machine.restart(); },
		[&] { machine.unplug(); },
		[&] { machine.meddle = meddle; },
		[&] { machine.disk.changes_left = random() % 15; },
		[&] { machine.clock_error_ms = in_ms(400 * 24h); },
		[&] {
			machine.disk.files.clear();
			machine.restart();
		},
		[&] {
			if (!machine.disk.files.empty())
				flip_bit(any_of(machine.disk.files), random);
			machine.restart();
		},
	};
	faults[random() % std::size(faults)]();
	world.after(1s * (random() % 90), [&machine] { mend(machine); });
}

} // namespace

TEST_CASE("after ten minutes of faults every node enforces, has cached and reports the last version")
{
	const std::uint32_t seed_count = std::getenv("NW_SOAK") ? 2000 : 20;
	for (std::uint32_t seed = 1; seed <= seed_count; seed++) {
		CAPTURE(seed);
		World world(seed);
		world.add("a");
		world.add("b");
		for (const char *name : {"left", "right"})
			world.add(name, {.parents = {"a", "b"},
					 .is_relay = true,
					 .knows_key = true,
					 .compiled_for = "usual networks"});
		world.add("second", {.parents = {"left", "right"}, .is_relay = true, .knows_key = true});
		world.add("direct", {.parents = {"a", "b"}, .neighbours = {"left"}, .knows_key = true});
		world.add_many(4, {.parents = {"second", "right"},
				   .knows_key = true,
				   .compiled_for = "usual networks"});
		std::vector<Bundle> seen{world.publish()};
		for (int step = 0; step < 150; step++, world.run(1ms * (world.random() % 8000)))
			if (world.random() % 3 == 0)
				seen.push_back(world.publish({}, text("one of five: ", world.random() % 5)));
			else
				strike(world, seen);
		world.run(90s);
		REQUIRE(world.converges(10min));
		world.run(5min);
		for (auto &[name, machine] : world.machines) {
			if (!machine.subscriber)
				continue;
			CHECK_FALSE(is_stale(world.listed(name)));
			CHECK(world.listed(name).report().release().version() == world.release.version());
			machine.restart();
		}
		CHECK(world.converges(0s));
	}
}
