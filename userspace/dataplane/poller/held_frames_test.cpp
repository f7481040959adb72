// Tests which frame a full queue evicts. The arrival time identifies a frame.
#include "dataplane/poller/held_frames.h"

#include <doctest/doctest.h>

using namespace neuwerk::dataplane;

namespace {

constexpr std::uint16_t silent_hop = 1, other_hop = 65535;

HeldFrames::Held frame_for(std::uint16_t hop, std::uint64_t since_ns)
{
	return {.packet = {}, .since_ns = since_ns, .hop = hop, .port = 0};
}

void fill(HeldFrames &held, std::uint16_t hop)
{
	for (std::size_t i = held.count(); i < HeldFrames::limit; i++)
		REQUIRE_FALSE(held.hold(frame_for(hop, i)));
}

} // namespace

TEST_CASE("one next hop can fill the queue, and then loses its oldest frame")
{
	HeldFrames held;
	fill(held, silent_hop);
	const auto last = frame_for(silent_hop, HeldFrames::limit);
	CHECK(held.hold(last).value_or(last).since_ns == 0);
	for (std::size_t i = 1; i <= HeldFrames::limit; i++)
		REQUIRE(held.take_oldest().since_ns == i);
	CHECK(held.is_empty());
}

TEST_CASE("a flood to a silent next hop leaves half of the queue to another one")
{
	HeldFrames held;
	fill(held, other_hop); // Frames that have left must not count against their next hop.
	while (held.count() > 1)
		(void)held.take_oldest();
	fill(held, silent_hop);
	const auto other = frame_for(other_hop, 0);
	for (std::size_t i = 1; i < HeldFrames::limit / 2; i++) {
		REQUIRE(held.hold(other).value_or(other).hop == silent_hop);
		REQUIRE(held.hold(frame_for(silent_hop, i)).value_or(other).hop == silent_hop);
	}
	CHECK(held.count() == HeldFrames::limit);
}
