// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Completes offloaded checksums that no hardware has filled in, as in packets from containers and virtual
// machines on the same host.
//
// The field then holds only the uncomplemented sum of the pseudo header (CHECKSUM_PARTIAL of Linux). The
// packet has no other mark, and one complete checksum in 65,536 has the same value. Only the sum of the whole
// segment distinguishes them. XDP recognises the candidates, and user space completes them.
#pragma once

#include "path/checksum.h"
#include "path/parse.h"

// RFC 9293 §3.1, RFC 768, RFC 8200 §8.1: addresses, protocol, bytes of layer 4. In wire order, as every sum
// here.
NW_STEP __u16 nw_pseudo_sum(const struct nw_packet *packet, __u32 bytes)
{
	if (packet->is_ipv6) {
		__u64 wide = NW_BE16(packet->tuple.protocol) + NW_BE16(bytes);
		for (int i = 0; i < 4; i++)
			wide += (__u64)packet->tuple.source.word_be[i] + packet->tuple.destination.word_be[i];
		return nw_fold(wide);
	}
	const struct nw_wire_ipv4 *ip = packet->ip;
	return nw_fold((__u64)ip->source_be + ip->destination_be + NW_BE16(ip->protocol) + NW_BE16(bytes));
}

// What the checksum of TCP or UDP covers beside the pseudo header.
NW_STEP __u32 nw_segment_bytes(const struct nw_packet *packet)
{
	if (packet->udp)
		return NW_HOST16(packet->udp->bytes_be);
	return packet->ip_bytes - (__u32)((const __u8 *)packet->tcp - (const __u8 *)packet->ip);
}

// Returns whether the checksum of a TCP or UDP packet may be partial.
NW_STEP bool nw_may_be_partial(const struct nw_packet *packet)
{
	__be16 checksum_be;
	if (packet->tcp)
		checksum_be = packet->tcp->checksum_be;
	else if (packet->udp)
		checksum_be = packet->udp->checksum_be;
	else
		return false;
	return checksum_be == nw_pseudo_sum(packet, nw_segment_bytes(packet));
}

#ifndef __bpf__
// Completes a partial checksum and returns true. The packet must not be a fragment. A complete checksum adds
// up to 0xffff with its pseudo header, and is not changed.
NW_STEP bool nw_complete_checksum(struct nw_packet *packet)
{
	if (!nw_may_be_partial(packet))
		return false;
	__u32 bytes = nw_segment_bytes(packet);
	const __u8 *byte = packet->tcp ? (const __u8 *)packet->tcp : (const __u8 *)packet->udp;
	__u16 folded =
		(__u16)~nw_checksum_of(byte, bytes); // with the field, which is the pseudo header's sum
	if (nw_fold((__u32)folded + nw_pseudo_sum(packet, bytes)) == 0xffff)
		return false;
	if (packet->tcp)
		packet->tcp->checksum_be = (__be16)~folded;
	else
		packet->udp->checksum_be = folded == 0xffff ? (__be16)0xffff : (__be16)~folded;
	return true;
}
#endif
