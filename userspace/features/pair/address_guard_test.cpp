// Tests when neuwerkd acts in the place of keepalived.
#include "features/pair/address_guard.h"

#include "features/pair/vrrp_listener.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

using GuardAction = AddressGuard::Action;
using TimedAction = std::pair<GuardAction, long>; // in milliseconds

TimedAction first_action(const AddressGuard::Inputs &inputs)
{
	AddressGuard guard;
	for (Duration time{}; time < 1min; time += 100ms)
		if (const GuardAction action = guard.update(inputs, Instant(1h + time));
		    action != GuardAction::none)
			return {action, time / 1ms};
	return {};
}

} // namespace

TEST_CASE("the master gets a lost address back, unless it is about to yield")
{
	CHECK(first_action({.has_any = true, .lacks_any = true, .is_master = true}) ==
	      TimedAction{GuardAction::add, 300});
	CHECK(first_action({.has_any = true, .lacks_any = true, .is_master = true, .hears_master = true}) ==
	      TimedAction());
}

TEST_CASE("addresses that keepalived has left behind go only when another node has them")
{
	CHECK(first_action({.has_any = true, .may_take_over = true}) == TimedAction());
	CHECK(first_action({.has_any = true, .hears_master = true}) == TimedAction{GuardAction::remove, 500});
	CHECK(first_action({.has_any = true, .is_peer_active = true}) == TimedAction());
	CHECK(first_action({.has_any = true, .is_peer_active = true, .yields_to_peer = true}).first ==
	      GuardAction::remove);
}

TEST_CASE("the better node claims addresses that no node has")
{
	CHECK(first_action({.lacks_any = true, .may_take_over = true}) ==
	      TimedAction{GuardAction::claim, 1500});
	CHECK(first_action({.lacks_any = true, .yields_to_peer = true, .may_take_over = true}).second ==
	      3000);
	CHECK(first_action({.lacks_any = true}) == TimedAction());
	CHECK(first_action({.lacks_any = true, .hears_master = true, .may_take_over = true}) ==
	      TimedAction());
	CHECK(first_action({.lacks_any = true, .is_peer_active = true, .may_take_over = true}) ==
	      TimedAction());
}

TEST_CASE("a resignation lasts while the better peer is active, and is not repeated soon if it fails")
{
	Resignation resignation;
	Instant now{1h};
	const auto after = [&](Duration time, const Resignation::Inputs &inputs) {
		bool is_resigned = false;
		for (const Instant until = now + time; now < until; now += 100ms)
			is_resigned = resignation.update(inputs, now);
		return is_resigned;
	};
	CHECK_FALSE(after(1min, {.is_active = true}));
	CHECK_FALSE(after(3s, {.is_active = true, .is_peer_better = true, .report_age = 1s}));
	CHECK_FALSE(after(1s, {.is_active = true}));
	CHECK_FALSE(after(800ms, {.is_active = true, .is_peer_better = true}));
	CHECK(after(400ms, {.is_active = true, .is_peer_better = true}));
	CHECK(after(1h, {.is_peer_better = true, .is_peer_active = true}));
	CHECK_FALSE(after(100ms, {.is_peer_active = true}));
	CHECK(after(2s, {.is_active = true, .is_peer_better = true}));
	CHECK_FALSE(after(4s, {.is_peer_better = true}));
	CHECK_FALSE(after(4min, {.is_active = true, .is_peer_better = true}));
}

TEST_CASE("only a master of this pair on this link counts")
{
	std::string packet(28, '\0');
	packet[0] = 0x45;
	packet[8] = '\xff';
	packet.replace(20, 3, "\x31\x4d\x64");
	CHECK(is_master_advertisement(packet, 77));
	CHECK_FALSE(is_master_advertisement(packet, 78));
	CHECK_FALSE(is_master_advertisement(packet.substr(0, 27), 77));
	for (const std::size_t zeroed : {8U, 20U, 22U})
		CHECK_FALSE(is_master_advertisement(std::string(packet).replace(zeroed, 1, 1, '\0'), 77));
}
