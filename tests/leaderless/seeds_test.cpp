// Runs random writes and faults. NW_SOAK runs 2,000 seeds, and NW_SEED repeats one.
// The default seeds must also find each bug in tests/simulator/mutants/leaderless-*.sed.
#include "world.h"

#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::leaderless::simulation {

namespace {

void write_randomly(World &world, Node &node, bool prefers_policy)
{
	if (world.below(10) < (prefers_policy ? 8 : 2)) {
		node.write(std::string(policy_name));
		return;
	}
	const std::size_t number = world.below(6);
	const bool is_token = number < 2;
	const std::string name = text(is_token ? "token/" : "setting/", number);
	const Versions &versions = node.replica->versions_of(name);
	const Version *current = winner_of(versions);
	Kind kind = Kind::value;
	if (number == 5 && versions.empty())
		kind = Kind::provisional;
	else if (current && (current->kind == Kind::revoked || world.below(3) == 0))
		kind = is_token ? Kind::revoked : Kind::deleted;
	node.write(name, kind);
}

void inject_fault(World &world, Node &node, bool has_slow_clocks)
{
	constexpr std::array<std::int64_t, 5> offsets_ms{0, hour_ms, 400 * day_ms, -90'000, -400 * day_ms};
	switch (world.below(12)) {
	case 0:
		world.loss_percent = world.below(3) * 20;
		break;
	case 1:
	case 2:
		if (node.id != 0)
			node.clock_ahead_ms = offsets_ms.at(world.below(has_slow_clocks ? 5 : 3));
		world.oracle.had_slow_clock |= node.clock_ahead_ms < 0;
		break;
	case 3:
		node.snapshot = world.below(4) == 0 ? world.nodes[0].disk : node.disk; // a clone, or its own
		break;
	case 4:
		node.disk = node.snapshot;
		node.ever_received |= node.disk.received;
		[[fallthrough]];
	case 5:
		node.restart();
		break;
	case 6:
		node.is_disk_full = !node.is_disk_full && world.below(2) == 0;
		break;
	case 7:
		world.true_ms += world.below(4) == 0 ? 31 * day_ms : 0;
		break;
	default:
		node.partition = world.below(3);
	}
}

std::string simulate(std::uint64_t seed)
{
	World world(seed, 2 + seed % 4);
	const bool overflows_history = seed % 37 == 0;
	for (int step = 0; step < (overflows_history ? 160 : 70); step++) {
		Node &node = world.nodes[world.below(world.nodes.size())];
		if (world.below(5) < 2)
			inject_fault(world, node, seed % 3 == 0);
		else
			write_randomly(world, node, overflows_history);
		world.run(20 + static_cast<std::int64_t>(world.below(400)));
	}
	return world.heal_and_check();
}

} // namespace

TEST_CASE("members converge and lose no write under loss, partitions, wrong clocks, restarts and rollbacks")
{
	const char *only = secure_getenv("NW_SEED");
	const std::uint64_t first = only ? std::stoull(only) : 1;
	const std::uint64_t count = secure_getenv("NW_SOAK") ? 2000 : 60;
	for (std::uint64_t seed = first; seed < first + (only ? 1 : count); seed++) {
		CAPTURE(seed);
		CHECK(simulate(seed) == "");
	}
}

} // namespace neuwerk::leaderless::simulation
