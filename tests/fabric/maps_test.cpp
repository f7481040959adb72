// Tests replicated maps with partitions, offline members, full maps and wrong clocks.
#include "world.h"

#include "base/text.h"

#include <doctest/doctest.h>

#include <algorithm>

using namespace neuwerk;
using namespace neuwerk::fabric;

namespace {

bool all_read(const World &world, const std::string &key, const std::optional<std::string> &value)
{
	return world.all([&](const Machine &each) { return each.read(key) == value; });
}

} // namespace

TEST_CASE("a write reaches all members within a quarter of a second, and expires after its lifetime")
{
	World world(10);
	REQUIRE(world.form());
	REQUIRE(world[3]->put("cache", "key", "value", 10s));
	CHECK(world.run_until([&] { return all_read(world, "key", "value"); }) <= 250ms);
	world.run(10s);
	CHECK(all_read(world, "key", std::nullopt));
}

TEST_CASE("10,000 entries written on both sides of a split of ten minutes are equal ten seconds after it")
{
	for (std::uint64_t seed = 1; seed <= (is_soak() ? 10 : 1); seed++) {
		CAPTURE(seed);
		World world(is_soak() && seed == 1 ? 100 : 10, seed);
		world.loss = is_soak() ? 0.1 : 0;
		REQUIRE(world.form());
		world.split(world.machines.size() / 2);
		world.run(20s);
		std::map<std::string, std::optional<std::string>>
			last; // a tenth is written again, or deleted
		for (int number = 0; number < 11'000; number++, world.run(50ms)) {
			Machine &writer = world[world.random() % world.machines.size()];
			const std::string key =
				text("key-", number < 10'000 ? number : world.random() % 10'000);
			if (number >= 10'000 && number % 3 == 0)
				last[key] = std::nullopt;
			else
				last[key] = text(number, writer.random_bytes(190));
			REQUIRE((last[key] ? writer->put("cache", key, *last[key], 1h)
					   : writer->erase("cache", key)));
		}
		world.run(30s);
		world.heal();
		world.run(10s);
		CHECK(std::ranges::all_of(
			last, [&](const auto &pair) { return all_read(world, pair.first, pair.second); }));
	}
}

TEST_CASE("what was deleted or has expired does not come back with a member that was away")
{
	for (const Duration absence : {Duration(10min), Duration(3h)}) {
		World world(3);
		world.change_all([](Settings &settings) { settings.maps[0].max_lifetime = 1h; });
		REQUIRE(world.form());
		REQUIRE(world[0]->put("cache", "deleted", "old", 1h));
		REQUIRE(world[0]->put("cache", "shortened", "old", 1h));
		world.run(2s);
		world.split(2);
		REQUIRE(world[0]->erase("cache", "deleted"));
		REQUIRE(world[1]->put("cache", "shortened", "new", 1s));
		world.run(absence);
		world.heal();
		world.run(30s);
		CHECK(world.is_whole());
		CHECK(all_read(world, "deleted", std::nullopt));
		CHECK(all_read(world, "shortened", std::nullopt));
	}
}

TEST_CASE("a full map loses its oldest entries, the same everywhere, and keeps a tombstone as long as its "
	  "entry")
{
	World world(4);
	world.change_all([](Settings &settings) { settings.maps[0].limit_count = 100; });
	REQUIRE(world.form());
	REQUIRE(world[0]->put("cache", "deleted", "old", 1h));
	world.run(2s);
	world.split(3);
	REQUIRE(world[0]->erase("cache", "deleted"));
	for (int number = 0; number < 150; number++, world.run(10ms))
		REQUIRE(world[number % 3]->put("cache", text(number), "value", 1h));
	world.heal();
	world.run(30s);
	CHECK(all_read(world, "deleted", std::nullopt));
	CHECK(all_read(world, "49", std::nullopt));
	CHECK(all_read(world, "50", "value"));
	world.sent_bytes = 0;
	world.run(10s);
	CHECK(world.sent_bytes / 10 / 4 < 600); // they have stopped comparing
}

TEST_CASE("a joiner is caught up only when it has everything, also of a map that fills many messages")
{
	World world(3);
	REQUIRE(world.form());
	const int count = is_soak() ? 100'000 : 20'000;
	for (int number = 0; number < count; number++)
		REQUIRE(world[0]->put("cache", text(number), world[0].random_bytes(200), 1h));
	world.run(10s);
	Machine &joiner = world.add();
	joiner.start();
	CHECK(world.run_until([&] { return joiner.status().is_caught_up; }) <= 3s);
	int missing = 0;
	for (int number = 0; number < count; number++)
		missing += !joiner.read(text(number));
	CHECK(missing == 0);
}

TEST_CASE("a joiner that cannot fetch what others have never says that it is caught up")
{
	World world(3);
	REQUIRE(world.form());
	REQUIRE(world[0]->put("cache", "large", world[0].random_bytes(value_limit_bytes), 1h));
	world.filter = [](auto, auto to, TransportKind, const std::string &frame) {
		return to == 3 && frame.size() > value_limit_bytes;
	};
	world.add().start();
	world.run(1min);
	CHECK(world.is_whole());
	CHECK(!world[3].status().is_caught_up);
}

TEST_CASE("a write in a quiet fabric reaches a member that missed its push, once it is reachable again")
{
	for (const Duration deafness : {1s, 4s, 8s, 45s}) {
		CAPTURE(deafness.count());
		World world(10);
		REQUIRE(world.form());
		world.run(10min);
		world.filter = [](auto, auto to, TransportKind, const std::string &) { return to == 9; };
		REQUIRE(world[0]->put("cache", "key", "value", 1h));
		world.run(deafness);
		world.filter = {};
		REQUIRE(world.run_until([&] { return world.is_whole(); }) <= 30s);
		CHECK(world.run_until([&] { return all_read(world, "key", "value"); }) <= 4s);
	}
}

TEST_CASE("a clock that jumps in a quiet fabric is detected at once")
{
	World world(3);
	REQUIRE(world.form());
	world.run(1h);
	world[2].clock_error_ms = 2h / 1ms;
	CHECK(world[2].status().is_clock_off);
	world.run(1min);
	CHECK(world[2].status().is_clock_off);
	world[0].clock_error_ms = world[1].clock_error_ms = world[2].clock_error_ms; // it was the right one
	CHECK(world.run_until([&] {
		return world.all([](const Machine &each) { return !each.status().is_clock_off; });
	}) <= 10s);
}

TEST_CASE("a clock that is two hours ahead overrules no other write, then or later")
{
	World world(3);
	REQUIRE(world.form());
	world.split(2);
	world.run(20s);
	world[2].clock_error_ms = 2h / 1ms;
	REQUIRE(world[2]->put("cache", "key", "from the future", 24h));
	world.heal();
	world.run(30s);
	CHECK(!world[0].read("key"));
	CHECK(world[0].status().counters.ahead_of_clock > 0);
	CHECK(!world[0].status().is_clock_off);
	CHECK(world[2]->put("cache", "other", "", 1h).error().what.contains("NTP"));

	REQUIRE(world[0]->put("cache", "key", "right", 24h));
	SUBCASE("it stays wrong")
	{
		world.run(3h);
		CHECK(world[1].read("key") == "right");
	}
	SUBCASE("it is set")
	{
		world[2].clock_error_ms = 0;
		world.run(5s);
		CHECK(all_read(world, "key", "right"));
		REQUIRE(world[2]->put("cache", "key", "later", 24h));
		world.run(1s);
		CHECK(all_read(world, "key", "later"));
	}
}

TEST_CASE("a member that boots in 1970 is not caught up until its clock is set")
{
	World world(3);
	REQUIRE(world.form());
	REQUIRE(world[0]->put("cache", "key", "value", 1h));
	world[2].clock_error_ms = -world[2].wall_ms();
	world[2].start();
	world.run(1min);
	CHECK(world.is_whole());
	CHECK(world[2].status().is_clock_off);
	CHECK(!world[2].status().is_caught_up);
	world[2].clock_error_ms = 0;
	CHECK(world.run_until([&] { return world[2].status().is_caught_up; }) <= 3s);
	CHECK(all_read(world, "key", "value"));
}

TEST_CASE("writes pass where UDP does not, in one direction or at all, and between members with and without "
	  "compression")
{
	World world(2);
	world[1].settings.compresses = false;
	SUBCASE("one direction")
	{
		world.filter = [](auto from, auto, TransportKind way, auto &) {
			return way == TransportKind::datagram && from == 0;
		};
	}
	SUBCASE("one uses streams alone")
	{
		world[1].settings.uses_datagrams = false;
	}
	REQUIRE(world.form());
	for (Machine &writer : world.machines) {
		REQUIRE(writer->put("cache", "key", text(writer.index, std::string(1000, 'x')), 1h));
		world.run(100ms);
		CHECK(all_read(world, "key", writer.read("key")));
	}
	CHECK(world.count(Notice::Kind::down) == 0);
}

TEST_CASE("a secret map is not compressed")
{
	World world(2);
	world.change_all(
		[](Settings &settings) { settings.maps.push_back({.name = "sessions", .is_secret = true}); });
	REQUIRE(world.form());
	for (const std::string map : {"cache", "sessions"}) {
		world.sent_bytes = 0;
		REQUIRE(world[0]->put(map, "key", std::string(10'000, 'x'), 1h));
		world.run(100ms);
		CHECK((world.sent_bytes > 10'000) == (map == "sessions"));
	}
}

TEST_CASE("a write that cannot be kept is refused with its reason")
{
	World world(1);
	REQUIRE(world.form());
	Machine &alone = world[0];
	CHECK(alone->put("cahce", "key", "", 1s).error().what == "fabric test: it has no map \"cahce\"");
	CHECK(alone->put("/events", "key", "", 1s).error().kind == ErrorKind::not_found);
	CHECK(alone->put("cache", "", "", 1s).error().kind == ErrorKind::invalid_argument);
	CHECK(alone->put("cache", "key", std::string(value_limit_bytes + 1, 'x'), 1s)
		      .error()
		      .what.ends_with("not 3 and 16385"));
	CHECK(alone->put("cache", "key", "", 0s).error().kind == ErrorKind::invalid_argument);
	CHECK(alone->put("cache", "key", "", 25h).error().kind == ErrorKind::invalid_argument);
	CHECK(alone->put("cache", std::string(key_limit_bytes, 'k'), std::string(value_limit_bytes, 'x'),
			 24h));
	alone->leave();
	CHECK(alone->put("cache", "key", "", 1s).error().kind == ErrorKind::unavailable);
}

TEST_CASE("a zonal map reaches the two members of its zone among many, by push and after a loss")
{
	World world(30);
	for (const std::size_t index : {7U, 21U}) {
		world[index].settings.zone = "small";
		world[index].settings.maps.push_back({.name = "near", .is_zonal = true});
	}
	REQUIRE(world.form());
	world.run(10s);
	for (int number = 0; number < 6; number++) {
		const std::string key = text(number);
		const bool is_lost = number % 2 != 0;
		world.filter = [&](std::size_t from, std::size_t, TransportKind, const std::string &) {
			return is_lost && from == 7;
		};
		REQUIRE(world[7]->put("near", key, "value", 1h));
		world.run(60ms);
		world.filter = {};
		CHECK(world.run_until([&] { return world[21]->get("near", key).has_value(); }) <=
		      (is_lost ? 2s : 20ms));
	}
}
