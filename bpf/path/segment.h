// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Clamps the TCP MSS to the MTU of the path.
//
// Each end announces in its SYN what it can receive, and does not know of a smaller MTU beyond this node.
// Lowering the option prevents segments that such a link would drop.
#pragma once

#include "path/checksum.h"
#include "path/parse.h"

enum {
	NW_TCP_OPTION_END = 0,
	NW_TCP_OPTION_NOTHING = 1, // one byte, to align the next
	NW_TCP_OPTION_MSS = 2,
	NW_TCP_OPTION_MSS_BYTES = 4,
	NW_TCP_OPTIONS_MAX_BYTES = 40,
	NW_PATH_MTU_MIN_BYTES = 68, // the minimum MTU (RFC 791 §3.2)
};

// The length of the largest IP packet on the wire. `segment_bytes` is the payload of each segment of a merged
// packet, or 0. Of a merged GRE packet, the inner headers are not counted.
NW_STEP __u32 nw_wire_bytes(const struct nw_packet *packet, __u32 segment_bytes)
{
	if (!segment_bytes || (!packet->tcp && !packet->udp && packet->tuple.protocol != NW_PROTOCOL_GRE))
		return packet->ip_bytes;
	__u32 bytes = segment_bytes + (packet->is_ipv6 ? NW_IPV6_BYTES : NW_IPV4_MIN_BYTES) +
		      (packet->tcp ? (packet->tcp->words_and_reserved >> 4) * 4u : (__u32)NW_UDP_BYTES);
	return bytes < packet->ip_bytes ? bytes : packet->ip_bytes;
}

// Lowers the option that begins `at` bytes into the header.
NW_STEP void nw_lower_mss(struct nw_wire_tcp *tcp, __u8 *option, __u32 at, __u16 mss)
{
	__u16 before = (__u16)(option[2] << 8 | option[3]);
	if (before <= mss)
		return;
	option[2] = (__u8)(mss >> 8);
	option[3] = (__u8)mss;
	__be16 before_be = NW_BE16(before), mss_be = NW_BE16(mss);
	// At an odd offset, the two bytes belong to different words of the checksum (RFC 1071 §2 B).
	__u32 change = at & 1 ? nw_changed16(__builtin_bswap16(before_be), __builtin_bswap16(mss_be))
			      : nw_changed16(before_be, mss_be);
	tcp->checksum_be = nw_checksum_after(tcp->checksum_be, change);
}

// The packet has SYN set. `mtu_bytes` is the smallest MTU on the path. Returns false if the MSS is not among
// the first `steps` options and may follow them. The MSS does not account for TCP options (RFC 9293 §3.7.1).
NW_STEP bool nw_clamp_mss(struct nw_packet *packet, __u32 mtu_bytes, int steps)
{
	struct nw_wire_tcp *tcp = packet->tcp;
	if (!tcp || mtu_bytes < NW_PATH_MTU_MIN_BYTES)
		return true;
	__u32 header_bytes = (tcp->words_and_reserved >> 4) * 4u;
	__u32 ip_header_bytes = packet->is_ipv6 ? NW_IPV6_BYTES : NW_IPV4_MIN_BYTES;
	__u32 at = NW_TCP_MIN_BYTES;
	for (int i = 0; at + NW_TCP_OPTION_MSS_BYTES <= header_bytes; i++) {
		__u8 *option = (__u8 *)tcp + at;
		if (i == steps)
			return false;
		if (option + NW_TCP_OPTION_MSS_BYTES > packet->end || option[0] == NW_TCP_OPTION_END)
			return true;
		if (option[0] == NW_TCP_OPTION_MSS && option[1] == NW_TCP_OPTION_MSS_BYTES) {
			nw_lower_mss(tcp, option, at,
				     (__u16)(mtu_bytes - ip_header_bytes - NW_TCP_MIN_BYTES));
			return true;
		}
		if (option[0] == NW_TCP_OPTION_NOTHING)
			at++;
		else if (option[1] < 2)
			return true; // a length that does not even cover itself
		else
			at += option[1];
	}
	return true;
}
