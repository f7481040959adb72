// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Parses the IPv6 packets that nw_parse reports as dropped_ipv6, if IPv6 forwarding is enabled. The verdicts
// are those of IPv4:
//  1. a multicast listener query, DHCPv6 towards a client     passed_to_kernel
//  2. a fragment                                              dropped_fragment
//  3. other extension headers                                 dropped_ip_options (path/options.h)
#pragma once

#include "path/parse.h"

enum {
	NW_HEADER_HOP_BY_HOP = 0, // RFC 8200 §4
	NW_HEADER_ROUTING = 43,
	NW_HEADER_FRAGMENT = 44,
	NW_HEADER_NONE = 59, // also used while the protocol is unknown
	NW_HEADER_DESTINATION = 60,
	NW_HEADER_UNIT_BYTES = 8,
	NW_IPV6_FRAGMENT_MORE = 1,        // of place_be
	NW_IPV6_FRAGMENT_OFFSET = 0xfff8, // in bytes
	NW_ICMPV6_LISTENER_QUERY = 130,
	NW_PORT_DHCPV6_CLIENT = 546,
};

struct nw_wire_fragment {
	__u8 next_header;
	__u8 reserved;
	__be16 place_be;
	__be32 identification_be;
} NW_WIRE;
static_assert(sizeof(struct nw_wire_fragment) == NW_HEADER_UNIT_BYTES, "RFC 8200 §4.5");

// The headers that are not read yet.
struct nw_chain {
	struct nw_cursor cursor;
	__u32 bytes; // remaining in the datagram
	__u8 next;
};

NW_STEP void nw_copy_address(struct nw_address *to, const __u8 *wire)
{
	const struct nw_wire_word *from = (const struct nw_wire_word *)wire;
	nw_word *word = (nw_word *)to->word_be;
	word[0] = (__u64)from[1].be << 32 | from[0].be;
	word[1] = (__u64)from[3].be << 32 | from[2].be;
}

// RFC 4291 §2.5, §2.7: multicast, and ::/64. That holds the unspecified address, loopback, and the form in
// which a tuple has IPv4.
NW_STEP bool nw_is_ipv6_martian(const struct nw_address *address)
{
	return !(address->word_be[0] | address->word_be[1]) || NW_HOST32(address->word_be[0]) >> 24 == 0xff;
}

NW_STEP bool nw_is_link_local(const struct nw_address *address)
{
	return (address->word_be[0] & NW_BE32(0xffc00000)) == NW_BE32(0xfe800000);
}

// A link-local packet may be for this host, but is never forwarded (RFC 4291 §2.5.6).
NW_STEP bool nw_stays_on_link(const struct nw_tuple *tuple)
{
	return nw_is_link_local(&tuple->source) || nw_is_link_local(&tuple->destination);
}

// An atomic fragment, which is both first and last, is a whole packet (RFC 6946).
NW_STEP const struct nw_wire_fragment *nw_take_fragment_header(struct nw_chain *chain,
							       struct nw_packet *packet)
{
	const struct nw_wire_fragment *header = nw_take_as(nw_wire_fragment, &chain->cursor);
	if (!header || chain->bytes < NW_HEADER_UNIT_BYTES)
		return nullptr;
	chain->bytes -= NW_HEADER_UNIT_BYTES;
	chain->next = header->next_header;
	packet->is_later_ipv6_fragment = header->place_be & NW_BE16(NW_IPV6_FRAGMENT_OFFSET);
	packet->is_ipv6_fragment =
		header->place_be & NW_BE16(NW_IPV6_FRAGMENT_OFFSET | NW_IPV6_FRAGMENT_MORE);
	return header;
}

// A first fragment holds all of this header (RFC 7112).
NW_STEP enum nw_verdict nw_take_last_header(struct nw_chain *chain, struct nw_packet *packet)
{
	bool sound;
	if (packet->is_later_ipv6_fragment)
		return NW_VERDICT_dropped_fragment;
	if (chain->next == NW_PROTOCOL_TCP) {
		packet->tuple.protocol = NW_PROTOCOL_TCP;
		sound = nw_parse_tcp(&chain->cursor, chain->bytes, packet);
	} else if (chain->next == NW_PROTOCOL_UDP) {
		packet->tuple.protocol = NW_PROTOCOL_UDP;
		sound = nw_parse_udp(&chain->cursor, chain->bytes, packet->is_ipv6_fragment, packet);
	} else if (chain->next == NW_PROTOCOL_ICMPV6) {
		packet->tuple.protocol = NW_PROTOCOL_ICMPV6;
		sound = nw_parse_icmp(&chain->cursor, chain->bytes, packet);
	} else if (nw_is_tunnel(chain->next)) {
		packet->tuple.protocol = chain->next;
		sound = true;
	} else {
		bool is_extension = chain->next == NW_HEADER_HOP_BY_HOP || chain->next == NW_HEADER_ROUTING ||
				    chain->next == NW_HEADER_FRAGMENT || chain->next == NW_HEADER_DESTINATION;
		return is_extension ? NW_VERDICT_dropped_ip_options : NW_VERDICT_dropped_protocol;
	}
	if (!sound)
		return NW_VERDICT_dropped_malformed;
	return packet->is_ipv6_fragment ? NW_VERDICT_dropped_fragment : NW_UNDECIDED;
}

// RFC 3810 §5.1, behind its router alert. A switch that gets no answer stops delivering neighbour discovery.
NW_STEP bool nw_is_listener_query(struct nw_chain chain, const struct nw_tuple *tuple)
{
	const __u8 *byte = (const __u8 *)nw_take(&chain.cursor, NW_HEADER_UNIT_BYTES + 1);
	return chain.next == NW_HEADER_HOP_BY_HOP && nw_is_link_local(&tuple->source) && byte &&
	       byte[0] == NW_PROTOCOL_ICMPV6 && byte[1] == 0 &&
	       byte[NW_HEADER_UNIT_BYTES] == NW_ICMPV6_LISTENER_QUERY;
}

NW_STEP bool nw_is_dhcpv6_answer(const struct nw_tuple *tuple)
{
	return tuple->protocol == NW_PROTOCOL_UDP && nw_is_link_local(&tuple->destination) &&
	       tuple->destination_port_be == NW_BE16(NW_PORT_DHCPV6_CLIENT);
}

// `frame`, `mac` and `packet` are those that nw_parse had.
NW_STEP enum nw_verdict nw_read_ipv6(struct nw_cursor frame, const __u8 *mac, struct nw_packet *packet)
{
	const struct nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &frame);
	struct nw_wire_ipv6 *ip = ethernet ? nw_take_as(nw_wire_ipv6, &frame) : nullptr;
	if (!ip)
		return NW_VERDICT_dropped_malformed;
	struct nw_chain chain = {frame, NW_HOST16(ip->payload_bytes_be), ip->next_header};
	if (NW_ETHERNET_BYTES + NW_IPV6_BYTES + chain.bytes > packet->frame_bytes)
		return NW_VERDICT_dropped_malformed;
	packet->ip6 = ip;
	packet->is_ipv6 = true;
	packet->ip_bytes = (__u16)(NW_IPV6_BYTES + chain.bytes);
	packet->tuple.protocol = NW_HEADER_NONE;
	nw_copy_address(&packet->tuple.source, ip->source);
	nw_copy_address(&packet->tuple.destination, ip->destination);
	if (nw_is_listener_query(chain, &packet->tuple))
		return NW_VERDICT_passed_to_kernel;
	if (!nw_is_mac(ethernet->destination, mac))
		return NW_VERDICT_dropped_not_for_us;
	if (nw_is_ipv6_martian(&packet->tuple.source) || nw_is_ipv6_martian(&packet->tuple.destination))
		return NW_VERDICT_dropped_martian;
	bool has_fragment_header = chain.next == NW_HEADER_FRAGMENT;
	if (has_fragment_header && !nw_take_fragment_header(&chain, packet))
		return NW_VERDICT_dropped_malformed;
	enum nw_verdict verdict = nw_take_last_header(&chain, packet);
	if (verdict != NW_UNDECIDED)
		return verdict;
	if (has_fragment_header) // left to the poller, or the verifier would walk all that follows once more
		return NW_VERDICT_dropped_ip_options;
	return nw_is_dhcpv6_answer(&packet->tuple) ? NW_VERDICT_passed_to_kernel : NW_UNDECIDED;
}
