// Measures membership during joins, failures, partitions, idling and loss. NW_SOAK uses larger clusters.
#include "world.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::fabric;

namespace {

double seconds_until_whole(World &world)
{
	return std::chrono::duration<double>(world.run_until([&] { return world.is_whole(); })).count();
}

} // namespace

TEST_CASE("members start, idle, get updates, join, leave, die and split within their limits")
{
	for (const std::size_t count :
	     is_soak() ? std::vector<std::size_t>{10, 100, 500, 1000} : std::vector<std::size_t>{10, 30}) {
		CAPTURE(count);
		World world(count - 1);
		for (Machine &machine : world.machines) {
			machine.start();
			world.run(Duration(1s) / count);
		}
		const double start_s = seconds_until_whole(world);
		world.run(90s);
		world.add().start();
		const double join_s = seconds_until_whole(world);
		world.run(60s);
		world.sent_bytes = 0;
		world.run(60s);
		const std::uint64_t idle_bytes = world.sent_bytes / 60 / count;
		REQUIRE(world[5]->emit({"token.revoked", std::string(event_limit_bytes, 'x')}));
		const Duration event = world.run_until(
			[&] { return world.all([](const Machine &each) { return !each.events.empty(); }); });
		world[7]->leave();
		const double leave_s = seconds_until_whole(world);
		world[8].kill();
		const double death_s = seconds_until_whole(world);
		CHECK(world.count(Notice::Kind::down) == 2 * count - 3);
		world.split(count / 2);
		world.run(count <= 100 ? 10min : 5min);
		world.heal();
		const double heal_s = seconds_until_whole(world);
		MESSAGE(count, " members: start ", start_s, " s, join ", join_s, " s, idle ", idle_bytes,
			" B/s, event ", event / 1ms, " ms, leave ", leave_s, " s, death ", death_s,
			" s, split healed ", heal_s, " s");
		CHECK(start_s <= 10);
		CHECK(join_s <= 1.5);
		CHECK(idle_bytes <= (count <= 10 ? 235 : 309));
		CHECK(event <= 1s);
		CHECK(leave_s <= 1.5);
		CHECK(death_s <= (count <= 30 ? 12 : 21));
		CHECK(heal_s <= 30);
	}
}

TEST_CASE("loss kills no healthy member")
{
	struct Run {
		std::size_t count;
		double loss;
		Duration time;
	};
	for (const Run &run : is_soak() ? std::vector<Run>{{100, 0.1, 24h}, {30, 0.2, 1h}}
					: std::vector<Run>{{30, 0.2, 10min}}) {
		CAPTURE(run.count);
		World world(run.count);
		REQUIRE(world.form());
		world.loss = run.loss;
		world.run(run.time);
		CHECK(world.count(Notice::Kind::down) == 0);
		CHECK(world.count(Notice::Kind::rejoined) == 0);
	}
}

TEST_CASE("all members converge after random kills, restarts, partitions and stalls")
{
	for (std::uint64_t seed = 1; seed <= (is_soak() ? 200 : 5); seed++) {
		CAPTURE(seed);
		World world(8, seed);
		REQUIRE(world.form());
		world.loss = 0.05;
		for (int step = 0; step < 60; step++, world.run(world.random() % 8000 * 1ms)) {
			Machine &any = world[world.random() % 8];
			const auto mishap = world.random() % 8;
			if (mishap == 0)
				any.kill();
			else if (mishap == 1)
				world.split(any.index);
			else if (mishap == 2)
				any.paused_until = world.now + world.random() % 20'000 * 1ms;
			else if (mishap == 3 || !any.fabric)
				any.start();
			else
				REQUIRE(any->put("cache", std::to_string(step % 5), std::to_string(step),
						 1h));
		}
		world.heal();
		for (Machine &machine : world.machines)
			if (!machine.fabric)
				machine.start();
		world.run(1min);
		CHECK(world.is_whole());
		CHECK(world.count(Notice::Kind::duplicate) == 0);
		for (const std::string key : {"0", "1", "2", "3", "4"})
			CHECK(world.all(
				[&](const Machine &each) { return each.read(key) == world[0].read(key); }));
	}
}

TEST_CASE("a member that is down is forgotten after a day")
{
	World world(2);
	REQUIRE(world.form());
	world[1].kill();
	world.run(23h);
	CHECK(world[0]->members().at(1).state == MemberState::down);
	world.run(2h);
	CHECK(world[0]->members().size() == 1);
}

TEST_CASE("a member that is restored from a memory snapshot is accepted again before it is declared down")
{
	// The same seed creates the same member twice. The earlier copy is connected to the current world.
	World past(4), present(4);
	REQUIRE(past.form());
	REQUIRE(present.form());
	present.run(10min);
	Machine &restored = past[3];
	restored.clock_error_ms = 10min / 1ms;
	for (const std::size_t index : {0, 1, 2})
		past[index].kill();
	past.filter = [&](auto from, auto to, TransportKind way, auto &frame) {
		return present.inject(from, to, way, frame), true;
	};
	present[3].kill();
	present.filter = [&](auto from, auto to, TransportKind way, auto &frame) {
		return to == 3 && (past.inject(from, to, way, frame), true);
	};
	for (int step = 0; step < 2000; step++) {
		past.run(10ms);
		present.run(10ms);
		if (step == 500)
			REQUIRE(restored->put("cache", "key", "value", 1h));
	}
	CHECK(present.count(Notice::Kind::down) + restored.count(Notice::Kind::down) == 0);
	CHECK(present[0].read("key") == "value");
}

TEST_CASE("one seed gives one run")
{
	const auto bytes_of = [](std::uint64_t seed) {
		World world(5, seed);
		world.loss = 0.2;
		REQUIRE(world.form());
		world.run(1min);
		return world.sent_bytes;
	};
	CHECK(bytes_of(7) == bytes_of(7));
	CHECK(bytes_of(7) != bytes_of(8));
}
