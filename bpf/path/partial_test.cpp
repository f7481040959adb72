// Tests that partial checksums are completed, and that complete ones are left unchanged.
#include "path/partial.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

namespace {

using Bytes = std::vector<std::uint8_t>;

// From 10.0.0.5 to 198.51.100.7. The frame outlives the packet, which points into it.
struct Sent {
	Bytes frame;
	nw_packet packet{};

	Sent(std::uint8_t protocol, const Bytes &segment)
	{
		const auto total = static_cast<std::uint8_t>(20 + segment.size());
		frame = {0x02, 0, 0, 0, 1, 2, 0x02, 0, 0, 0, 1, 1, 8, 0};
		const Bytes ip = {0x45, 0, 0,  total, 0, 0, 0,   0,  64,  protocol,
				  0,    0, 10, 0,     0, 5, 198, 51, 100, 7};
		frame.insert(frame.end(), ip.begin(), ip.end());
		std::uint32_t sum = 0;
		for (std::size_t i = 0; i < ip.size(); i += 2)
			sum += static_cast<std::uint32_t>(ip[i] << 8 | ip[i + 1]);
		const auto checksum = static_cast<std::uint16_t>(~((sum & 0xffff) + (sum >> 16)));
		frame[24] = static_cast<std::uint8_t>(checksum >> 8);
		frame[25] = static_cast<std::uint8_t>(checksum);
		frame.insert(frame.end(), segment.begin(), segment.end());
		REQUIRE(nw_parse({frame.data(), frame.data() + frame.size()}, frame.data(), 0, &packet) ==
			NW_UNDECIDED);
	}
	[[nodiscard]] __be16 &checksum() const
	{
		return *reinterpret_cast<__be16 *>(packet.tcp ? &packet.tcp->checksum_be
							      : &packet.udp->checksum_be);
	}
	// Computes the checksum byte by byte, as RFC 1071 defines it.
	[[nodiscard]] std::uint16_t right() const
	{
		const std::size_t field = packet.tcp ? 34 + 16 : 34 + 6;
		std::uint64_t sum = frame[23] + (frame.size() - 34);
		for (std::size_t i = 26; i < frame.size(); i++)
			if (i != field && i != field + 1)
				sum += i & 1 ? frame[i] : frame[i] << 8;
		while (sum >> 16)
			sum = (sum & 0xffff) + (sum >> 16);
		return static_cast<std::uint16_t>(~sum);
	}
	void leave_partial() const
	{
		checksum() = nw_pseudo_sum(&packet, nw_segment_bytes(&packet));
	}
};

Bytes tcp(const Bytes &data)
{
	Bytes segment = {0x9c, 0x40, 1, 0xbb, 0, 0, 0, 1, 0, 0, 0, 2, 0x50, 0x10, 4, 0, 0, 0, 0, 0};
	segment.insert(segment.end(), data.begin(), data.end());
	return segment;
}

Bytes udp(const Bytes &data)
{
	Bytes datagram = {0x9c, 0x40, 0, 53, 0, static_cast<std::uint8_t>(8 + data.size()), 0, 0};
	datagram.insert(datagram.end(), data.begin(), data.end());
	return datagram;
}

} // namespace

TEST_CASE("a partial checksum is completed at every length")
{
	for (const Bytes &data : {Bytes{}, Bytes{7}, Bytes{1, 2, 3}, Bytes(100, 0xff)})
		for (const Sent &sent : {Sent(6, tcp(data)), Sent(17, udp(data))}) {
			CAPTURE(data.size());
			Sent own(sent.frame[23], Bytes(sent.frame.begin() + 34, sent.frame.end()));
			own.leave_partial();
			CHECK(nw_may_be_partial(&own.packet));
			CHECK(nw_complete_checksum(&own.packet));
			CHECK(NW_HOST16(own.checksum()) == own.right());
		}
}

TEST_CASE("a complete checksum is unchanged, even the one in 65,536 that looks partial")
{
	int lookalikes = 0;
	for (unsigned filler = 0; filler < 0x10000; filler++) {
		const Sent sent(
			6, tcp({static_cast<std::uint8_t>(filler >> 8), static_cast<std::uint8_t>(filler)}));
		const __be16 complete = NW_BE16(sent.right());
		sent.checksum() = complete;
		nw_packet packet = sent.packet;
		lookalikes += nw_may_be_partial(&packet);
		const bool was_changed = nw_complete_checksum(&packet);
		if (was_changed || sent.checksum() != complete)
			FAIL("filler ", filler);
	}
	CHECK(lookalikes == 1);
}

TEST_CASE("UDP without a checksum has none afterwards, and a computed 0 is sent as 0xffff")
{
	Sent without(17, udp({1, 2}));
	CHECK_FALSE(nw_complete_checksum(&without.packet));
	CHECK(without.checksum() == 0);

	const Sent zero(17, udp({0, 0}));
	const std::uint16_t filler = zero.right(); // with it the sum is 0xffff, its complement 0
	Sent sent(17, udp({static_cast<std::uint8_t>(filler >> 8), static_cast<std::uint8_t>(filler)}));
	REQUIRE(sent.right() == 0);
	sent.leave_partial();
	CHECK(nw_complete_checksum(&sent.packet));
	CHECK(sent.checksum() == 0xffff);
}

TEST_CASE("an ICMP checksum is never partial, because ICMP has no pseudo header")
{
	Sent echo(1, {8, 0, 0, 0, 0, 1, 0, 1});
	CHECK_FALSE(nw_may_be_partial(&echo.packet));
	CHECK_FALSE(nw_complete_checksum(&echo.packet));
}
