// Tests the clamping of the MSS option of a SYN.
#include "path/segment.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <cstring>
#include <vector>

namespace {

using Bytes = std::vector<std::uint8_t>;

// A TCP header with these options, without a payload or addresses.
struct Segment {
	explicit Segment(const Bytes &options) : bytes(NW_TCP_MIN_BYTES)
	{
		bytes.insert(bytes.end(), options.begin(), options.end());
		bytes[12] = static_cast<std::uint8_t>(bytes.size() / 4 << 4);
		bytes[13] = 2; // SYN
		const __be16 checksum_be = nw_checksum_of(bytes.data(), static_cast<__u32>(bytes.size()));
		std::memcpy(&bytes[16], &checksum_be, 2);
	}

	Bytes after(std::uint32_t mtu_bytes)
	{
		nw_packet packet{};
		packet.tcp = reinterpret_cast<nw_wire_tcp *>(bytes.data());
		packet.end = bytes.data() + bytes.size();
		CHECK(nw_clamp_mss(&packet, mtu_bytes, NW_TCP_OPTIONS_MAX_BYTES));
		CHECK(nw_checksum_of(bytes.data(), static_cast<__u32>(bytes.size())) == 0);
		return {bytes.begin() + NW_TCP_MIN_BYTES, bytes.end()};
	}

	Bytes bytes;
};

} // namespace

TEST_CASE("an MSS above the path MTU is lowered, and a smaller one is kept")
{
	CHECK(Segment({2, 4, 0x05, 0xb4}).after(1492) == Bytes{2, 4, 0x05, 0xac}); // 1460 to 1452
	CHECK(Segment({2, 4, 0x05, 0xac}).after(1492) == Bytes{2, 4, 0x05, 0xac});
	CHECK(Segment({2, 4, 0x02, 0x18}).after(1492) == Bytes{2, 4, 0x02, 0x18});
	CHECK(Segment({2, 4, 0xff, 0xff}).after(1492) == Bytes{2, 4, 0x05, 0xac});
}

TEST_CASE("the MSS option is found after other options, also at an odd offset")
{
	CHECK(Segment({1, 2, 4, 0x23, 0x28, 1, 1, 0}).after(1500) == Bytes{1, 2, 4, 0x05, 0xb4, 1, 1, 0});
	CHECK(Segment({4, 2, 2, 4, 0x23, 0x28, 0, 0}).after(1500) == Bytes{4, 2, 2, 4, 0x05, 0xb4, 0, 0});
	CHECK(Segment({3, 3, 7, 2, 4, 0x23, 0x28, 0}).after(1500) == Bytes{3, 3, 7, 2, 4, 0x05, 0xb4, 0});
	Bytes last(40, 1), lowered;
	last[36] = 2, last[37] = 4, last[38] = 0x23, last[39] = 0x28;
	lowered = last;
	lowered[38] = 0x05, lowered[39] = 0xb4;
	CHECK(Segment(last).after(1500) == lowered);
}

TEST_CASE("unrelated and malformed options are unchanged")
{
	for (const Bytes &options : std::initializer_list<Bytes>{
		     {},
		     {3, 3, 7, 1},
		     {0, 2, 4, 0xff, 0xff, 0, 0, 0},    // behind the end of the list
		     {9, 0, 2, 4, 0xff, 0xff, 0, 0},    // a length that does not cover itself
		     {9, 40, 2, 4, 0xff, 0xff, 0, 0},   // or leaves the header
		     {2, 3, 0xff, 0xff, 0xff, 0, 0, 0}, // an MSS of the wrong length
		     {1, 1, 2, 4},                      // cut off
	     })
		CHECK(Segment(options).after(1492) == options);
	CHECK(Segment({2, 4, 0x05, 0xb4}).after(0) == Bytes{2, 4, 0x05, 0xb4}); // unknown MTU
}

TEST_CASE("a bounded search reports that more options follow")
{
	Segment first({2, 4, 0x23, 0x28, 1, 1, 1, 0}), second({1, 1, 1, 1, 2, 4, 0x23, 0x28}), none({});
	const auto is_done = [](Segment &segment) {
		nw_packet packet{};
		packet.tcp = reinterpret_cast<nw_wire_tcp *>(segment.bytes.data());
		packet.end = segment.bytes.data() + segment.bytes.size();
		return nw_clamp_mss(&packet, 1500, 1);
	};
	CHECK(is_done(first));
	CHECK_FALSE(is_done(second));
	CHECK(is_done(none));
}

TEST_CASE("a merged packet is as long on the wire as its largest segment")
{
	Segment segment(Bytes(12, NW_TCP_OPTION_NOTHING));
	nw_wire_udp udp{};
	nw_packet packet{};
	packet.ip_bytes = 60'000;
	CHECK(nw_wire_bytes(&packet, 1448) == 60'000); // neither TCP nor UDP
	packet.tcp = reinterpret_cast<nw_wire_tcp *>(segment.bytes.data());
	CHECK(nw_wire_bytes(&packet, 0) == 60'000);
	CHECK(nw_wire_bytes(&packet, 1448) == 1500);
	packet.is_ipv6 = true;
	CHECK(nw_wire_bytes(&packet, 1448) == 1520);
	packet.tcp = nullptr;
	packet.udp = &udp;
	CHECK(nw_wire_bytes(&packet, 1200) == 1248);
	packet.ip_bytes = 700;
	CHECK(nw_wire_bytes(&packet, 1200) == 700);
}
