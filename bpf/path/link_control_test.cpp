// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Tests link control messages on each side, with IPv6 forwarding on and off.
#include "path/link_control.h"

#include <doctest/doctest.h>

#include <vector>

namespace {

using Bytes = std::vector<__u8>;

constexpr nw_verdict passed = NW_VERDICT_passed_to_kernel, refused = NW_VERDICT_dropped_wrong_side;
constexpr __u8 port_mac[6] = {2, 0, 0, 0, 1, 1};
constexpr std::size_t source_offset = NW_ETHERNET_BYTES + 8, destination_offset = source_offset + 16;

// From fe80::2 to fe80::1.
Bytes ipv6_frame(__u8 next_header, const Bytes &payload)
{
	Bytes frame = {2, 0, 0, 0, 1, 1, 2, 0, 0, 0, 1, 2, 0x86, 0xdd, 0x60, 0, 0, 0, 0};
	frame.insert(frame.end(), {static_cast<__u8>(payload.size()), next_header, 255});
	frame.resize(NW_ETHERNET_BYTES + NW_IPV6_BYTES);
	frame[source_offset] = frame[destination_offset] = 0xfe;
	frame[source_offset + 1] = frame[destination_offset + 1] = 0x80;
	frame[source_offset + 15] = 2;
	frame[destination_offset + 15] = 1;
	frame.insert(frame.end(), payload.begin(), payload.end());
	return frame;
}

Bytes message(__u8 type)
{
	return ipv6_frame(NW_PROTOCOL_ICMPV6, {type, 0, 0, 0, 0, 0, 0, 0});
}

Bytes behind_router_alert(__u8 type)
{
	return ipv6_frame(NW_HEADER_HOP_BY_HOP,
			  {NW_PROTOCOL_ICMPV6, 0, 5, 2, 0, 0, 1, 0, type, 0, 0, 0, 0, 0, 0, 0});
}

nw_verdict verdict_of(Bytes bytes, nw_side side, bool forwards_ipv6)
{
	const nw_cursor frame{bytes.data(), bytes.data() + bytes.size()};
	nw_packet packet;
	nw_verdict verdict = nw_parse(frame, port_mac, 0, &packet);
	if (verdict == NW_VERDICT_dropped_ipv6 && forwards_ipv6)
		verdict = nw_read_ipv6(frame, port_mac, &packet);
	return nw_filter_link_control(frame, side, verdict, &packet);
}

} // namespace

TEST_CASE("advertisements and redirects pass only on the sides that may have a router")
{
	const struct {
		nw_side side;
		nw_verdict advertisement, redirect;
	} rows[] = {{NW_SIDE_INSIDE, refused, refused},
		    {NW_SIDE_BOTH, passed, refused},
		    {NW_SIDE_OUTSIDE, passed, passed}};
	for (const bool forwards_ipv6 : {false, true})
		for (const auto &row : rows) {
			CAPTURE(row.side);
			CHECK(verdict_of(message(134), row.side, forwards_ipv6) == row.advertisement);
			CHECK(verdict_of(message(137), row.side, forwards_ipv6) == row.redirect);
			for (const __u8 type : Bytes{133, 135, 136})
				CHECK(verdict_of(message(type), row.side, forwards_ipv6) == passed);
			CHECK(verdict_of(behind_router_alert(130), row.side, forwards_ipv6) == passed);
			CHECK(verdict_of(behind_router_alert(134), row.side, forwards_ipv6) != passed);
		}
}

TEST_CASE("a DHCPv6 reply whose first byte looks like an advertisement passes")
{
	const Bytes reply = ipv6_frame(NW_PROTOCOL_UDP, {134, 0, 0x02, 0x22, 0, 8, 0, 0});
	CHECK(verdict_of(reply, NW_SIDE_INSIDE, true) == passed);
	CHECK(verdict_of(reply, NW_SIDE_INSIDE, false) == NW_VERDICT_dropped_ipv6);
}
