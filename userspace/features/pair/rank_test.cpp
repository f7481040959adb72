// Tests which of two nodes gets the higher priority, and when.
#include "features/pair/rank.h"

#include <doctest/doctest.h>

#include <array>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

// Moves the addresses as VRRP does: after the standby has had the higher priority for three advertisements.
struct RankedPair {
	std::array<Rank::Inputs, 2> inputs{
		{{.is_first = true, .is_active = true, .is_in_sync = true}, {.is_in_sync = true}}};
	std::array<Rank, 2> ranks{};
	Instant now{1h};
	unsigned move_count = 0, outranked_count = 0;

	RankedPair()
	{
		run(10s);
	}
	// Returns the active node.
	unsigned run(Duration time)
	{
		for (const Instant until = now + time; now < until; now += 100ms) {
			for (const std::size_t i : {0U, 1U})
				ranks[i].update(inputs[i], now);
			REQUIRE(ranks[0].priority() != ranks[1].priority());
			const std::size_t active = inputs[0].is_active ? 0 : 1;
			outranked_count = ranks[1 - active].priority() > ranks[active].priority()
						  ? outranked_count + 1
						  : 0;
			if (outranked_count < 4)
				continue;
			std::swap(inputs[0].is_active, inputs[1].is_active);
			move_count++;
		}
		return inputs[0].is_active ? 1 : 2;
	}
	void set_in_sync(bool is_in_sync)
	{
		inputs[0].is_in_sync = inputs[1].is_in_sync = is_in_sync;
	}
};

} // namespace

TEST_CASE("the node with lighter faults serves, and node 1 returns after its repair")
{
	RankedPair pair;
	pair.inputs[0].link_faults = 3;
	CHECK(pair.run(1s) == 2);
	pair.inputs[1].link_faults = 4;
	CHECK(pair.run(1s) == 1);
	pair.inputs[0].probed_faults = Rank::cannot_serve;
	CHECK(pair.run(2500ms) == 2);
	pair.inputs[0].link_faults = pair.inputs[0].probed_faults = 0;
	CHECK(pair.run(4s) == 1);
}

TEST_CASE("a fault that both nodes notice at different times moves nothing")
{
	for (const auto &[faults, skew] :
	     {std::pair{&Rank::Inputs::link_faults, Duration(500ms)}, {&Rank::Inputs::probed_faults, 1200ms}})
		for (const unsigned weight : {1U, 150U, Rank::cannot_serve})
			for (const std::size_t earlier : {0U, 1U}) {
				RankedPair pair;
				for (const unsigned now : {weight, 0U}) {
					pair.inputs[earlier].*faults = now;
					pair.run(skew);
					pair.inputs[1 - earlier].*faults = now;
					pair.run(1min);
				}
				CHECK(pair.move_count == 0);
			}
}

TEST_CASE("a node without the state takes over only from a node that cannot serve")
{
	RankedPair pair;
	pair.set_in_sync(false);
	pair.run(Rank::state_lifetime);
	pair.inputs[0].link_faults = 190;
	pair.inputs[0].is_in_maintenance = true;
	CHECK(pair.run(1min) == 1);
	CHECK(pair.ranks[1].priority() < 100);
	pair.inputs[0].probed_faults = Rank::cannot_serve;
	CHECK(pair.run(3s) == 2);
	pair.inputs[0] = {.is_first = true};
	CHECK(pair.run(1min) == 2);
	pair.set_in_sync(true);
	CHECK(pair.run(2s) == 1);
}

TEST_CASE("the standby takes over from a node that loses the link between them")
{
	RankedPair pair;
	pair.set_in_sync(false);
	pair.inputs[0].link_faults = 4;
	CHECK(pair.run(1s) == 2);
	pair.inputs[0].link_faults = 0;
	pair.inputs[1].link_faults = 1;
	CHECK(pair.run(1min) == 2);
}

TEST_CASE("the node with the newer policy serves while it can")
{
	RankedPair pair;
	pair.set_in_sync(false);
	pair.inputs[1] = {.link_faults = 30, .lead = PolicyLead::newer};
	CHECK(pair.run(1s) == 2);
	pair.inputs[0].lead = PolicyLead::just_changed;
	CHECK(pair.run(1s) == 1);
	pair.inputs[0].lead = PolicyLead::newer;
	CHECK(pair.run(1min) == 1);
	pair.inputs[0].probed_faults = Rank::cannot_serve;
	CHECK(pair.run(3s) == 2);
}

TEST_CASE("a node whose neuwerkd does not answer ranks below maintenance, and above a node without the state")
{
	RankedPair pair;
	const unsigned without_daemon = pair.ranks[0].priority() - Rank::without_daemon_weight;
	pair.inputs[1].is_in_maintenance = true;
	pair.run(1s);
	CHECK(pair.ranks[1].priority() > without_daemon);
	pair.set_in_sync(false);
	pair.run(1min);
	CHECK(pair.ranks[1].priority() < without_daemon);
}

TEST_CASE("a paused node gets the addresses back only with the flows that its peer has started")
{
	for (const std::uint64_t started_count : {0U, 5U}) {
		RankedPair pair;
		const unsigned paused_priority = pair.ranks[0].priority();
		Rank::Inputs second{.is_active = true, .lag = 200ms};
		const auto outranks_after = [&](Duration lag) {
			second.lag = lag;
			pair.ranks[1].update(second, pair.now += 100ms);
			return pair.ranks[1].priority() > paused_priority;
		};
		CHECK_FALSE(outranks_after(250ms));
		second.started_count = started_count;
		for (int step = 0; step < 200; step++)
			CHECK(outranks_after(350ms + step * 100ms) == (started_count != 0));
		CHECK_FALSE(outranks_after(20ms));
		CHECK_FALSE(outranks_after(5s)); // Only a takeover makes it lead.
	}
}
