// Builds ICMP error frames for tests.
#pragma once

#include "dataplane/flows/test_world.h"

#include "path/quote.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <vector>

namespace neuwerk::dataplane::test {

using Bytes = std::vector<std::uint8_t>;

constexpr std::uint32_t router = 0xc0000201; // 192.0.2.1, a router on the path

constexpr std::uint16_t dont_fragment = 0x4000; // of the fragment field

inline Bytes with_fragment_field(Bytes frame, std::uint16_t value)
{
	std::uint8_t *ip = frame.data() + NW_ETHERNET_BYTES;
	ip[6] = value >> 8;
	ip[7] = value & 0xff;
	ip[10] = ip[11] = 0;
	const std::uint16_t checksum = checksum_of(ip, NW_IPV4_MIN_BYTES);
	ip[10] = checksum >> 8;
	ip[11] = checksum & 0xff;
	return frame;
}

inline Bytes datagram_of(const Bytes &frame)
{
	return {frame.begin() + NW_ETHERNET_BYTES, frame.end()};
}

// Fills the checksum of an ICMP frame.
inline void seal_icmp(Bytes &frame)
{
	std::uint8_t *icmp = frame.data() + NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES;
	icmp[2] = icmp[3] = 0;
	const std::uint16_t checksum =
		checksum_of(icmp, frame.size() - NW_ETHERNET_BYTES - NW_IPV4_MIN_BYTES);
	icmp[2] = checksum >> 8;
	icmp[3] = checksum & 0xff;
}

// Builds an error from `from` to `to` that quotes at most `quoted_bytes` of the datagram.
inline Bytes error_about(const Bytes &datagram, std::uint32_t from, std::uint32_t to, std::uint8_t port,
			 std::size_t quoted_bytes = 28, std::uint8_t type = NW_ICMP_UNREACHABLE)
{
	quoted_bytes = std::min(quoted_bytes, datagram.size());
	Bytes frame = bytes_of({.source = from,
				.destination = to,
				.source_port = 0,
				.protocol = NW_PROTOCOL_ICMP,
				.icmp_type = type,
				.payload_bytes = static_cast<std::uint16_t>(quoted_bytes)},
			       port);
	std::uint8_t *icmp = frame.data() + NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES;
	icmp[1] = type == NW_ICMP_UNREACHABLE ? 4 : 0;
	std::copy_n(datagram.begin(), quoted_bytes, icmp + NW_ICMP_BYTES);
	seal_icmp(frame);
	return frame;
}

// The datagram that an error quotes.
inline Bytes quote_of(const Bytes &frame)
{
	return {frame.begin() + NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES + NW_ICMP_BYTES, frame.end()};
}

} // namespace neuwerk::dataplane::test
