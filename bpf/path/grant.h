// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Builds and hashes the words of abi/grant.h, and recognises packets that may carry a server name.
#pragma once

#include "abi/grant.h"
#include "abi/inspected.h"
#include "path/parse.h"

enum {
	NW_PORT_HTTPS = 443,
	NW_QUIC_LONG_HEADER = 0x80,
	NW_QUIC_VERSION_1 = 1,
	NW_QUIC_VERSION_2 = 0x6b3343cf
};

NW_STEP __u64 nw_grant_word(__u32 address, __u16 group, __u16 set)
{
	return (__u64)address << 32 | (__u64)group << 16 | set;
}

NW_STEP __u64 nw_grant_mix(__u64 hash, __u64 value)
{
	hash = (hash ^ value) * 0x9e3779b97f4a7c15ull;
	hash = (hash ^ hash >> 32) * 0xd6e8feb86659fd93ull;
	return hash ^ hash >> 32;
}

// Returns the first slot of a probe, which is the same for all sets of an address and a group.
NW_STEP __u32 nw_grant_home(__u64 word, __u64 seed)
{
	return (__u32)nw_grant_mix(seed, word >> 16) & (NW_GRANT_SLOTS - 1);
}

// `name` is in lower case, without a last dot.
NW_STEP __u64 nw_name_hash(const char *name, __u64 bytes, __u64 seed)
{
	for (__u64 i = 0; i < bytes; i++)
		seed = nw_grant_mix(seed, (__u8)name[i]);
	return seed;
}

NW_STEP __u64 nw_named_word(__u64 word, __u64 name_hash)
{
	return nw_grant_mix(name_hash, word) | 0xfull << 60;
}

// The `name_hash` 0 denies flows without a server name.
NW_STEP __u64 nw_denial_word(__u64 word, __u64 name_hash)
{
	return (nw_named_word(word >> 16, ~name_hash) & ~0xffffull) | (word & 0xffff);
}

NW_STEP __u64 nw_ipv6_word(const struct nw_address *address, __u64 seed)
{
	const __be32 *part = address->word_be;
	return nw_named_word((__u64)part[2] << 32 | part[3],
			     nw_grant_mix(seed, (__u64)part[0] << 32 | part[1]));
}

// Returns whether a TCP segment affects the bytes that its receiver reads.
NW_STEP bool nw_changes_stream(const struct nw_packet *packet)
{
	const __u8 urgent_flag = 0x20;
	return packet->tcp_flags & (NW_SEEN_FIN | urgent_flag) ||
	       packet->ip_bytes > (packet->is_ipv6 ? (int)NW_IPV6_BYTES : (int)NW_IPV4_MIN_BYTES) +
					  (packet->tcp->words_and_reserved >> 4) * 4;
}

// For an entry with NW_LINE_BY_NAME, returns whether the packet begins a connection, may carry its
// ClientHello or Host, or follows one that was denied. While TLS rules hold a flow, or the Host check waits
// for the server, this is true of every packet.
NW_STEP bool nw_may_carry_hello(const struct nw_packet *packet, const struct nw_flow_line *line)
{
	if (packet->tcp)
		return packet->tcp_flags & NW_SEEN_SYN ||
		       (line->kind & NW_LINE_AWAITS_HELLO &&
			(line->kind & ((int)NW_LINE_INSPECTED | NW_LINE_INBOUND) ||
			 nw_changes_stream(packet)));
	if (!packet->udp)
		return false;
	if (line->kind & NW_LINE_NAME_DENIED)
		return true;
	struct nw_cursor payload = {(__u8 *)(packet->udp + 1), packet->end};
	const __u8 *head = (const __u8 *)nw_take(&payload, 5);
	if (!head) // A card may put the payload into a buffer of its own.
		return NW_HOST16(packet->udp->bytes_be) >= NW_UDP_BYTES + 5;
	if (!(*head & NW_QUIC_LONG_HEADER))
		return false;
	__be32 version_be = ((const struct nw_wire_word *)(head + 1))->be;
	return version_be == NW_BE32(NW_QUIC_VERSION_1) || version_be == NW_BE32(NW_QUIC_VERSION_2);
}
