// Tests the order of events, their replay during catch-up, and the permission to emit them.
#include "world.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::fabric;

namespace {

bool has_in_order(const Machine &machine, std::size_t count)
{
	std::size_t next = 0;
	return machine.events.size() == count && std::ranges::all_of(machine.events, [&](const Event &event) {
		       return event.subject == text(next++);
	       });
}

} // namespace

TEST_CASE("a burst of events arrives everywhere once and in order, under loss")
{
	World world(6);
	REQUIRE(world.form());
	world.loss = 0.1;
	for (int number = 0; number < 300; number++) // more than the broadcasts that may wait
		REQUIRE(world[1]->emit(
			{"token.revoked", text(number), std::string(event_limit_bytes - 3, 'x')}));
	world.run(5s);
	CHECK(world.all([](const Machine &each) { return has_in_order(each, 300); }));
	CHECK(world[4].events[0].signer == world[1].settings.node_key.public_key);
}

TEST_CASE("a member that was off has the events of that time before it is caught up, though their origin is "
	  "gone")
{
	World world(4);
	REQUIRE(world.form());
	world[2].kill();
	for (int number = 0; number < 50; number++)
		REQUIRE(world[3]->emit({"token.revoked", text(number)}));
	world.run(1s);
	world[3].kill();
	world.run(10min);
	world[2].start();
	CHECK(world.run_until([&] { return world[2].status().is_caught_up; }) <= 2s);
	CHECK(has_in_order(world[2], 50));
}

TEST_CASE("two members that start together do not trust each other's empty state")
{
	World world(3);
	REQUIRE(world.form());
	REQUIRE(world[0]->emit({"token.revoked", "0"}));
	world.run(1s);
	world.split(1);
	world[1].start();
	world[2].start();
	world.run(5s);
	CHECK(world[1].status().up_count == 1);
	CHECK(!world[1].status().is_caught_up);
}

TEST_CASE("a permanently lost event delays the next one by at most two seconds")
{
	World world(2);
	REQUIRE(world.form());
	world.split(1);
	REQUIRE(world[0]->emit({"token.revoked", "lost"}));
	world.run(25h);
	world.heal();
	REQUIRE(world.run_until([&] { return world.is_whole(); }) < 1min);
	REQUIRE(world[0]->emit({"token.revoked", "0"}));
	world.run(2100ms);
	CHECK(has_in_order(world[1], 1));
}

TEST_CASE("a member that has only the shared key emits custom events alone")
{
	World world(3);
	world.first_guest = 2;
	REQUIRE(world.form());
	CHECK(world[2]->emit({"block.ip", "203.0.113.9"}).error().kind == ErrorKind::forbidden);
	CHECK(world[2]->emit({"custom.Loud"}).error().kind == ErrorKind::invalid_argument);
	CHECK(world[2]->emit({"custom.long", "", std::string(event_limit_bytes + 1, 'x')}).error().kind ==
	      ErrorKind::invalid_argument);
	REQUIRE(world[2]->emit({"custom.hello", "0"}));
	world.run(1s);
	CHECK(world.all([](const Machine &each) { return has_in_order(each, 1); }));
}
