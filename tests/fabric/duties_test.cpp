// Tests the duties F1 to F12 of docs/internals/fabric.md. Each scenario passes with all duties, and fails
// without its own.
#include "insider.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::fabric;
using Kind = Notice::Kind;

namespace {

void check_duty(Duty duty, std::size_t member_count, const std::function<bool(World &)> &ends_well)
{
	for (const bool is_done : {true, false}) {
		CAPTURE(is_done);
		World world(member_count);
		world.change_all([&](Settings &settings) {
			settings.neglected[static_cast<std::size_t>(duty)] = !is_done;
		});
		REQUIRE(world.form());
		CHECK(ends_well(world) == is_done);
	}
}

bool all_survived(const World &world)
{
	return world.count(Kind::down) == 0 && world.count(Kind::rejoined) == 0;
}

bool gets_whole(World &world, Duration limit)
{
	return world.run_until([&] { return world.is_whole(); }, limit) <= limit;
}

bool gets_event(World &world, Duration limit)
{
	REQUIRE(world[0]->emit({"custom.news"}));
	return world.run_until(
		       [&] { return world.all([](const Machine &each) { return !each.events.empty(); }); },
		       limit) <= limit;
}

} // namespace

TEST_CASE("F1: a member that refutes a suspicion in time keeps its identity")
{
	check_duty(Duty::refutations, 5, [](World &world) {
		for (int round = 0; round < 5; round++) {
			world[4].paused_until = world.now + 3s;
			world.run(20s);
		}
		return all_survived(world);
	});
}

TEST_CASE("F2: a member without UDP stays alive")
{
	check_duty(Duty::second_ping, 8, [](World &world) {
		world.filter = [](auto from, auto to, TransportKind way, auto &) {
			return way == TransportKind::datagram && (from == 7 || to == 7);
		};
		world.run(3min);
		return all_survived(world);
	});
}

TEST_CASE("F3: members that stall repeatedly declare no healthy member down")
{
	check_duty(Duty::standstill, 16, [](World &world) {
		for (int round = 0; round < 60; round++) {
			for (std::size_t slow = 12; slow < 16; slow++)
				world[slow].paused_until = world.now + 5s;
			world.run(5s + 200us); // awake for less than a round trip
		}
		return world.all([](const Machine &each) {
			return each.index >= 12 || each.count(Kind::rejoined) == 0;
		});
	});
}

TEST_CASE("F4: two members that lost contact reconnect, and so do partitions that do not know each other")
{
	check_duty(Duty::seeds, 2, [](World &world) {
		world.split(1);
		world.run(10min);
		world.heal();
		return gets_whole(world, 15s);
	});
	check_duty(Duty::seeds, 4, [](World &world) {
		world.split(2);
		for (Machine &machine : world.machines)
			machine.kill();
		REQUIRE(!world.form());
		REQUIRE(world[0]->members().size() == 2);
		world.heal();
		return gets_whole(world, 45s);
	});
}

TEST_CASE("F5: a joining node learns all members at once")
{
	check_duty(Duty::state_exchange, 70, [](World &world) {
		world.run(20s);
		Machine &joiner = world.add();
		joiner.start();
		world.run(100ms);
		return joiner.status().up_count == 70;
	});
}

TEST_CASE("F6: a member that was declared down resynchronises with a seed at once")
{
	check_duty(Duty::rejoin, 5, [](World &world) {
		world.run(1min);
		const Status victim = world[4].status();
		const std::size_t dialled = world[4].dialled_count;
		wire::Message rumour;
		rumour.mutable_member_list()->set_members(Insider::down(victim.node, victim.generation));
		Insider insider(world);
		insider.tell(world[4], rumour);
		REQUIRE(world[4].count(Kind::rejoined) == 1);
		world.run(200ms);
		return world[4].dialled_count > dialled;
	});
}

TEST_CASE("F7: a node continues with a higher generation after a disk rollback")
{
	check_duty(Duty::generation, 5, [](World &world) {
		const NodeKey backup = world[4].settings.node_key;
		for (int start = 0; start < 12; start++) {
			world[4].start();
			world.run(2s);
		}
		world[4].kill();
		world.run(30s);
		world[4].settings.node_key = backup;
		world[4].start();
		return gets_whole(world, 5s) && world.count(Kind::duplicate) == 0 &&
		       world[4].count(Kind::rejoined) <= 3;
	});
}

TEST_CASE("F8: a clone reports itself and stops, and the original continues")
{
	for (const std::uint32_t starts_of_clone : {0, 1, 2}) // behind the original, level with it, ahead
		check_duty(Duty::twins, 5, [&](World &world) {
			world[4].start();
			world.run(20s);
			Machine &clone = world.add();
			clone.settings.node_key = world[4].settings.node_key;
			clone.settings.node_key.generation = 1024 * starts_of_clone;
			clone.start();
			world.run(1min);
			const std::size_t rejoins = world.count(Kind::rejoined);
			world.run(1min);
			return clone.status().has_stopped && clone.last_reason.contains("cloned") &&
			       !world[4].status().has_stopped && world.is_whole() &&
			       world.count(Kind::rejoined) == rejoins;
		});
}

TEST_CASE("F9: a broadcast does not wait for the next gossip")
{
	check_duty(Duty::broadcast_push, 6, [](World &world) { return gets_event(world, 10ms); });
}

TEST_CASE("F10: an event reaches a member that missed its broadcast")
{
	check_duty(Duty::broadcast_repair, 6, [](World &world) {
		world.split(5);
		REQUIRE(world[0]->emit({"custom.news"}));
		world.run(2s);
		world.heal();
		world.run(3s);
		return world[5].events.size() == 1;
	});
}

TEST_CASE("F11: a quick restart is reported as a restart, not as a failure")
{
	check_duty(Duty::renames, 5, [](World &world) {
		world[4].settings.zone = "moved";
		world[4].start();
		world.run(30s);
		return world.count(Kind::down) == 0 && world.all([](const Machine &each) {
			const auto members = each.fabric->members();
			return std::ranges::count(members, "moved", &Member::zone) == 1 &&
			       each.count(Kind::renamed) == (each.index == 4 ? 0 : 1);
		});
	});
}

TEST_CASE("F12: invented members do not pile up, and keep no real one out")
{
	check_duty(Duty::member_limit, 1, [](World &world) {
		wire::Message message;
		for (NodeId node = 1; node <= member_limit_count + 500; node++)
			*message.mutable_member_list()->mutable_members() += Insider::down(node, 1);
		Insider insider(world);
		insider.tell(world[0], message);
		world.add().start();
		return gets_whole(world, 5s) && world[0]->members().size() <= member_limit_count + 2;
	});
}
