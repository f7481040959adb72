// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Checks IPv4 options and IPv6 extension headers. They are rare, so XDP punts such packets to the poller.
#pragma once

#include "path/ipv6.h"

enum { NW_EXTENSION_HEADERS_MAX = 8 };

enum {
	NW_IPV4_OPTION_RECORD_ROUTE = 7,
	NW_IPV4_OPTION_TIMESTAMP = 68,
	NW_IPV4_OPTION_ROUTER_ALERT = 148, // RFC 2113
};

// Routers append entries to some options. Byte 2 is the position of the next entry, counted from 1. The
// option must be full, or have space for a whole entry.
NW_STEP bool nw_has_good_pointer(const __u8 *option, __u32 header_bytes, __u32 entry_bytes)
{
	const __u32 length = option[1], pointer = option[2];
	return pointer > header_bytes && (pointer > length || pointer + entry_bytes - 1 <= length);
}

// Checks one option that lies within the header, as Linux does before it forwards a packet.
NW_STEP bool nw_is_good_option(const __u8 *option)
{
	const __u32 length = option[1];
	switch (option[0]) {
	case NW_IPV4_OPTION_LOOSE_ROUTE:
	case NW_IPV4_OPTION_STRICT_ROUTE:
		return false;
	case NW_IPV4_OPTION_RECORD_ROUTE:
		return length >= 3 && nw_has_good_pointer(option, 3, 4);
	case NW_IPV4_OPTION_TIMESTAMP: {
		if (length < 4)
			return false;
		const __u32 flags = option[3] & 15, overflow_count = option[3] >> 4;
		if (option[2] > length && flags != 3 && overflow_count == 15)
			return false;
		return nw_has_good_pointer(option, 4,
					   flags == 1 || flags == 3 ? 8 : 4); // These have addresses.
	}
	case NW_IPV4_OPTION_ROUTER_ALERT:
		return length >= 4;
	default:
		return true;
	}
}

// Returns whether a router may forward these options (RFC 791 §3.1). Source routing would bypass the route
// that the policy evaluated (RFC 7126 §4.3, §4.4). Hosts disagree on the meaning of malformed options.
NW_STEP bool nw_has_good_options(struct nw_cursor options)
{
	int route_count = 0, timestamp_count = 0; // RFC 791 allows one of each.
	while (options.position != options.end) {
		const __u8 *type = (const __u8 *)nw_take(&options, 1);
		if (*type == NW_IPV4_OPTION_END)
			return true;
		if (*type == NW_IPV4_OPTION_NONE)
			continue;
		const __u8 *length = (const __u8 *)nw_take(&options, 1);
		if (!length || *length < 2 || !nw_take(&options, *length - 2u) || !nw_is_good_option(type))
			return false;
		if (*type == NW_IPV4_OPTION_RECORD_ROUTE && ++route_count > 1)
			return false;
		if (*type == NW_IPV4_OPTION_TIMESTAMP && ++timestamp_count > 1)
			return false;
	}
	return true;
}

// Skips hop-by-hop and destination options. Returns false if they are truncated or too many.
NW_STEP bool nw_skip_options(struct nw_chain *chain, int *count)
{
	while (chain->next == NW_HEADER_DESTINATION || (chain->next == NW_HEADER_HOP_BY_HOP && *count == 0)) {
		const __u8 *header = (const __u8 *)nw_take(&chain->cursor, NW_HEADER_UNIT_BYTES);
		if (!header || ++*count > NW_EXTENSION_HEADERS_MAX ||
		    !nw_take(&chain->cursor, header[1] * NW_HEADER_UNIT_BYTES))
			return false;
		chain->next = header[0];
		chain->bytes = (__u32)(chain->cursor.end - chain->cursor.position);
	}
	return true;
}

// A routing header stays dropped_ip_options, and so does a second fragment header.
NW_STEP enum nw_verdict nw_look_at_headers(struct nw_packet *packet)
{
	__u8 *first = (__u8 *)(packet->ip6 + 1);
	__u32 bytes = packet->ip_bytes - NW_IPV6_BYTES;
	struct nw_chain chain = {{first, first + bytes}, bytes, packet->ip6->next_header};
	int count = 0;
	if (!nw_skip_options(&chain, &count))
		return NW_VERDICT_dropped_ip_options;
	if (chain.next == NW_HEADER_FRAGMENT) {
		count++;
		if (!nw_take_fragment_header(&chain, packet))
			return NW_VERDICT_dropped_malformed;
		if (!packet->is_later_ipv6_fragment && !nw_skip_options(&chain, &count))
			return NW_VERDICT_dropped_ip_options;
	}
	return nw_take_last_header(&chain, packet);
}

// Takes a packet that nw_parse reported as dropped_ip_options. Returns the verdict that the packet would get
// without options, or the reason to drop it.
NW_STEP enum nw_verdict nw_look_at_options(struct nw_packet *packet)
{
	if (packet->is_ipv6)
		return nw_look_at_headers(packet);
	const struct nw_wire_ipv4 *ip = packet->ip;
	// NOLINTNEXTLINE(bugprone-implicit-widening-of-multiplication-result): 60 at most
	struct nw_cursor options = {(__u8 *)(packet->ip + 1), (__u8 *)ip + (ip->version_and_words & 15) * 4u};
	struct nw_cursor words = options;
	__u64 sum = nw_sum_of_header(ip);
	while (words.position != words.end)
		sum += nw_take_as(nw_wire_word, &words)->be;
	if (!nw_is_right_sum(sum))
		return NW_VERDICT_dropped_checksum;
	if (!nw_has_good_options(options))
		return NW_VERDICT_dropped_ip_options;
	return nw_is_fragment(ip) ? NW_VERDICT_dropped_fragment : NW_UNDECIDED;
}
