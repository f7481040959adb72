// Tests fragments that wait for their first fragment. Packets are opaque here, so numbers represent them.
#include "dataplane/poller/early_fragments.h"

#include <doctest/doctest.h>

#include <array>

using namespace neuwerk::dataplane;

namespace {

using Frame = std::array<std::uint8_t, NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES>;

Frame frame_of(std::uint16_t identification, std::uint16_t place)
{
	Frame frame{};
	auto &ip = *reinterpret_cast<nw_wire_ipv4 *>(&frame[NW_ETHERNET_BYTES]);
	ip.identification_be = NW_BE16(identification);
	ip.fragment_be = NW_BE16(place);
	return frame;
}

Packet packet(std::uintptr_t number)
{
	// NOLINTNEXTLINE(performance-no-int-to-ptr): a name, never followed
	return {reinterpret_cast<rte_mbuf *>(number)};
}

constexpr std::uint16_t first = NW_FRAGMENT_MORE, later = 185;

} // namespace

TEST_CASE("a first fragment finds those that came before it, in their order")
{
	EarlyFragments early;
	CHECK(early.hold(packet(1), frame_of(7, later), 0, 100));
	CHECK(early.hold(packet(2), frame_of(8, later), 0, 100));
	CHECK(early.hold(packet(3), frame_of(7, later + 1), 0, 100));

	CHECK_FALSE(early.awaited(frame_of(9, first)));
	CHECK_FALSE(early.awaited(frame_of(7, later)));
	CHECK_FALSE_MESSAGE(early.awaited(frame_of(7, 0)), "a whole packet begins no datagram");
	const auto datagram = early.awaited(frame_of(7, first));
	REQUIRE(datagram);
	CHECK(early.take(*datagram)->packet.buffer == packet(1).buffer);
	CHECK(early.take(*datagram)->packet.buffer == packet(3).buffer);
	CHECK_FALSE(early.take(*datagram));
	CHECK(early.count() == 1);
}

TEST_CASE("a held fragment expires, and a full queue refuses further fragments")
{
	EarlyFragments early;
	for (std::size_t i = 0; i < EarlyFragments::limit; i++)
		CHECK(early.hold(packet(i), frame_of(7, later), 0, i));
	CHECK_FALSE(early.hold(packet(99), frame_of(7, later), 0, 99));

	CHECK_FALSE(early.take_expired(EarlyFragments::timeout_ns));
	CHECK(early.take_expired(EarlyFragments::timeout_ns + 1)->packet.buffer == packet(0).buffer);
	CHECK_FALSE(early.take_expired(EarlyFragments::timeout_ns + 1));
	CHECK(early.hold(packet(99), frame_of(7, later), 0, 99));
}
