// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Corrects a rewritten packet for the checksum offloads of its socket buffer.
//
// The pipeline updates a checksum as if it were complete. Only the kernel knows whether the field holds just
// the sum of the pseudo header (CHECKSUM_PARTIAL), or whether it has a card's sum of the whole packet
// (CHECKSUM_COMPLETE).
#pragma once

#include "generic_link.h"
#include "plain_packet.h"

// The checksum of a TCP or UDP packet, and the sum of the addresses that SNAT may change.
struct nw_sums {
	__u32 offset; // of the checksum in the frame; 0: the packet has none
	__u32 flags;  // for bpf_l4_csum_replace
	__be16 checksum_be;
	__u16 addresses;
};

static __always_inline struct nw_cursor nw_readable(const struct __sk_buff *skb)
{
	// NOLINTNEXTLINE(performance-no-int-to-ptr): the verifier turns these two fields into pointers.
	struct nw_cursor cursor = {(void *)(long)skb->data, (void *)(long)skb->data_end};
	return cursor;
}

// The headers of a rewritten packet are contiguous, so this needs no helper.
static __always_inline struct nw_wire_half *nw_checksum_at(const struct __sk_buff *skb, __u64 offset)
{
	struct nw_cursor cursor = nw_readable(skb);
	cursor.position += offset % NW_HEADERS_BYTES;
	return nw_take_as(nw_wire_half, &cursor);
}

NW_STEP __u16 nw_sum_of_addresses(const struct nw_wire_ipv4 *ip)
{
	return nw_fold((__u64)ip->source_be + ip->destination_be);
}

// The result is valid for a packet that the pipeline forwards, which has no options or extension headers.
NW_ENV_GLOBAL int nw_read_sums(struct __sk_buff *skb, struct nw_sums *sums)
{
	struct nw_cursor cursor = nw_readable(skb);
	const struct nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &cursor);
	const struct nw_wire_ipv4 *ip = ethernet ? nw_take_as(nw_wire_ipv4, &cursor) : nullptr;
	if (!sums || !ip)
		return 0;
	__u8 protocol = ip->protocol;
	__u32 offset = NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES;
	if (ethernet->ethertype_be == NW_BE16(NW_ETHERTYPE_IPV6)) {
		protocol = ((const struct nw_wire_ipv6 *)ip)->next_header;
		offset = NW_ETHERNET_BYTES + NW_IPV6_BYTES;
	} else {
		sums->addresses = nw_sum_of_addresses(ip);
	}
	if (protocol == NW_PROTOCOL_TCP) {
		offset += __builtin_offsetof(struct nw_wire_tcp, checksum_be);
	} else if (protocol == NW_PROTOCOL_UDP) {
		offset += __builtin_offsetof(struct nw_wire_udp, checksum_be);
		sums->flags = BPF_F_MARK_MANGLED_0;
	} else {
		return 0;
	}
	const struct nw_wire_half *checksum = nw_checksum_at(skb, offset);
	if (checksum) {
		sums->checksum_be = checksum->be;
		sums->offset = offset;
	}
	return 0;
}

// The kernel applies the change of the pseudo header to the old value. It adds that change only to a partial
// checksum, and any other gets the pipeline's value again. Returns false on failure.
NW_STEP bool nw_correct_checksum(struct __sk_buff *skb, const struct nw_sums *before, __u16 addresses)
{
	struct nw_wire_half *checksum = nw_checksum_at(skb, before->offset);
	if (nw_rarely(!checksum))
		return false;
	const __be16 complete_be = checksum->be;
	checksum->be = before->checksum_be;
	if (nw_rarely(addresses == before->addresses))
		return complete_be == before->checksum_be ||
		       !bpf_l4_csum_replace(skb, before->offset, 0,
					    nw_changed16(complete_be, before->checksum_be), before->flags);
	const __u32 change = nw_changed16(before->addresses, addresses);
	if (nw_rarely(bpf_l4_csum_replace(skb, before->offset, 0, change, before->flags | BPF_F_PSEUDO_HDR)))
		return false;
	checksum = nw_checksum_at(skb, before->offset);
	if (checksum && checksum->be != nw_fold(before->checksum_be + change))
		checksum->be = complete_be;
	return true;
}

// No checksum in the packet makes up for the lower hop limit.
NW_STEP void nw_correct_for_hop_limit(struct __sk_buff *skb)
{
	bpf_csum_update(skb, nw_changed16(NW_BE16(1), 0));
}

// Returns false on failure.
NW_ENV_GLOBAL int nw_redo_checksum(struct __sk_buff *skb, const struct nw_sums *before)
{
	struct nw_sums after = {};
	if (skb->protocol == NW_BE16(NW_ETHERTYPE_IPV6))
		nw_correct_for_hop_limit(skb);
	if (!before || !before->offset)
		return true;
	nw_read_sums(skb, &after);
	return nw_correct_checksum(skb, before, after.addresses);
}
