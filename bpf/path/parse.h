// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Step 1 of the corridor: bytes in, a tuple and the places to rewrite out. No maps, no helpers, no clock.
//
// A frame that no policy is asked about ends here with its verdict:
//  1. truncated or self-contradicting at any header           dropped_malformed
//  2. ARP, IPv6 neighbour discovery, DHCP towards a client    passed_to_kernel
//  3. VLAN tag / other IPv6 / other ethertype                 dropped_vlan / _ipv6 (path/ipv6.h) / _not_ip
//  4. not addressed to this port's MAC                        dropped_not_for_us
//  5. a wrong checksum of the IPv4 header                     dropped_checksum
//  6. not TCP, UDP, ICMP, ESP or GRE                          dropped_protocol
//  7. a source or destination that no router forwards         dropped_martian
// Two more are not the end yet; the packet is filled, and the poller looks closer:
//  8. IPv4 options                                            dropped_ip_options (path/options.h)
//  9. a fragment; a later one has no ports                    dropped_fragment (flows/fragments.h)
#pragma once

#include "abi/flow.h"
#include "abi/verdict.h"
#include "path/line.h"
#include "path/packet.h"

// "No step has ended this packet yet": the value of a verdict in the making.
#define NW_UNDECIDED NW_VERDICT_COUNT

struct nw_packet {
	struct nw_tuple tuple;
	struct nw_wire_ethernet *ethernet;
	union {
		struct nw_wire_ipv4 *ip;
		struct nw_wire_ipv6 *ip6; // with is_ipv6
	};
	// Layer 4: at most one is set, and lies wholly inside the frame. Typed pointers rather than one and
	// the protocol number, because the verifier follows pointers through the stack, not numbers.
	struct nw_wire_tcp *tcp;
	struct nw_wire_udp *udp;
	struct nw_wire_icmp *icmp;
	__u8 *end; // of the frame's first buffer
	__u32 frame_bytes;
	__u16 ip_bytes; // total length of the datagram, header included
	__u8 tcp_flags;
	__u8 icmp_type;
	__u8 icmp_code;
	bool is_ipv6;
	bool is_ipv6_fragment, is_later_ipv6_fragment;
};

NW_STEP struct nw_address nw_mapped_ipv4(__be32 address_be)
{
	struct nw_address address = {{0, 0, NW_BE32(0xffff), address_be}};
	return address;
}

// The same in two stores, since nw_flow_hash reads words of that size: a processor waits for one that was
// just stored in parts.
NW_STEP void nw_map_ipv4(struct nw_address *to, __be32 address_be)
{
	nw_word *word = (nw_word *)to->word_be;
	word[0] = 0;
	word[1] = (__u64)address_be << 32 | NW_BE32(0xffff);
}

NW_STEP bool nw_is_ipv6_address(const struct nw_address *address)
{
	return address->word_be[0] | address->word_be[1] | (address->word_be[2] ^ NW_BE32(0xffff));
}

// RFC 1812 §5.3.7 and RFC 1122 §3.2.1.3: this-network, loopback, multicast, reserved, broadcast.
NW_STEP bool nw_is_martian(__be32 address_be)
{
	__u8 first = NW_HOST32(address_be) >> 24;
	return (__u8)(first - 1) >= 223 || first == 127; // 0 as well
}

NW_STEP bool nw_is_mac(const __u8 *wire, const __u8 *mac)
{
	return ((const struct nw_wire_word *)wire)->be == ((const struct nw_wire_word *)mac)->be &&
	       ((const struct nw_wire_half *)(wire + 4))->be == ((const struct nw_wire_half *)(mac + 4))->be;
}

// RFC 4861: types 133 to 137, always straight behind the IPv6 header.
NW_STEP enum nw_verdict nw_parse_ipv6(struct nw_cursor *cursor)
{
	const struct nw_wire_ipv6 *ip = nw_take_as(nw_wire_ipv6, cursor);
	if (!ip || NW_HOST32(ip->version_class_label_be) >> 28 != 6)
		return NW_VERDICT_dropped_malformed;
	if (ip->next_header != NW_PROTOCOL_ICMPV6)
		return NW_VERDICT_dropped_ipv6;
	const __u8 *type = (const __u8 *)nw_take(cursor, 1);
	if (!type)
		return NW_VERDICT_dropped_malformed;
	return *type >= 133 && *type <= 137 ? NW_VERDICT_passed_to_kernel : NW_VERDICT_dropped_ipv6;
}

// RFC 9293 §3.1. `bytes` is what the datagram has left for TCP.
NW_STEP bool nw_parse_tcp(struct nw_cursor *cursor, __u32 bytes, struct nw_packet *packet)
{
	struct nw_wire_tcp *tcp = nw_take_as(nw_wire_tcp, cursor);
	if (!tcp)
		return false;
	__u32 header_bytes = (tcp->words_and_reserved >> 4) * 4u;
	if (header_bytes < NW_TCP_MIN_BYTES || header_bytes > bytes)
		return false;
	packet->tcp = tcp;
	packet->tcp_flags = tcp->flags;
	packet->tuple.source_port_be = tcp->source_be;
	packet->tuple.destination_port_be = tcp->destination_be;
	return true;
}

// RFC 768: the length covers the header and lies within the datagram, of which a first fragment is a part.
NW_STEP bool nw_parse_udp(struct nw_cursor *cursor, __u32 bytes, bool is_fragment, struct nw_packet *packet)
{
	struct nw_wire_udp *udp = nw_take_as(nw_wire_udp, cursor);
	if (!udp)
		return false;
	__u32 udp_bytes = NW_HOST16(udp->bytes_be);
	if (udp_bytes < NW_UDP_BYTES || (is_fragment ? (__u32)NW_UDP_BYTES : udp_bytes) > bytes)
		return false;
	packet->udp = udp;
	packet->tuple.source_port_be = udp->source_be;
	packet->tuple.destination_port_be = udp->destination_be;
	return true;
}

// RFC 792. An echo reply carries the identifier as destination, everything else as source "port".
NW_STEP bool nw_parse_icmp(struct nw_cursor *cursor, __u32 bytes, struct nw_packet *packet)
{
	struct nw_wire_icmp *icmp = nw_take_as(nw_wire_icmp, cursor);
	if (!icmp || bytes < NW_ICMP_BYTES)
		return false;
	packet->icmp = icmp;
	packet->icmp_type = icmp->type;
	packet->icmp_code = icmp->code;
	if (icmp->type == nw_echo_reply(packet->tuple.protocol))
		packet->tuple.destination_port_be = icmp->identifier_be;
	else
		packet->tuple.source_port_be = icmp->identifier_be;
	return true;
}

// RFC 1812 §5.2.2. `sum` is over the 32-bit words of the header; RFC 1071 §2: neither byte order nor the size
// of the words matters, and with a right checksum all bits are ones.
NW_STEP bool nw_is_right_sum(__u64 sum)
{
	sum = (sum & 0xffffffff) + (sum >> 32);
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	return sum == 0xffff;
}

// Of the header without options.
NW_STEP __u64 nw_sum_of_header(const struct nw_wire_ipv4 *ip)
{
	const struct nw_wire_word *word = (const struct nw_wire_word *)ip;
	return (__u64)word[0].be + word[1].be + word[2].be + word[3].be + word[4].be;
}

NW_STEP bool nw_is_fragment(const struct nw_wire_ipv4 *ip)
{
	return ip->fragment_be & NW_BE16(NW_FRAGMENT_MORE | NW_FRAGMENT_OFFSET);
}

// It has no ports. Without the test of `ip`, a verifier that joins paths, such as that of Linux 7.3, needs
// three more passes over the whole program.
NW_STEP bool nw_is_later_fragment(const struct nw_packet *packet)
{
	return packet->is_ipv6 ? packet->is_later_ipv6_fragment
			       : packet->ip && packet->ip->fragment_be & NW_BE16(NW_FRAGMENT_OFFSET);
}

// Its time to live, or its hop limit, ends here.
NW_STEP bool nw_is_spent(const struct nw_packet *packet)
{
	return packet->is_ipv6 ? packet->ip6->hop_limit <= 1 : packet->ip->ttl <= 1;
}

NW_STEP bool nw_is_judged(__u8 protocol)
{
	return protocol == NW_PROTOCOL_TCP || protocol == NW_PROTOCOL_UDP || protocol == NW_PROTOCOL_ICMP ||
	       nw_is_tunnel(protocol);
}

// A length that is below 64 anyway, said so that the verifier knows it: Linux 6.1 forgets the bounds of a
// 32-bit value that the compiler has put on the stack.
NW_STEP __u64 nw_below_64(__u64 bytes)
{
#ifdef __bpf__
	__asm__ __volatile__("" : "+r"(bytes));
#endif
	return bytes & 63;
}

// RFC 791 §3.1: a header of 5 to 15 words, inside a datagram that the frame holds completely.
NW_STEP enum nw_verdict nw_parse_ipv4(struct nw_cursor *cursor, struct nw_packet *packet)
{
	__u32 left = packet->frame_bytes - NW_ETHERNET_BYTES;
	struct nw_wire_ipv4 *ip = nw_take_as(nw_wire_ipv4, cursor);
	if (!ip)
		return NW_VERDICT_dropped_malformed;
	__u32 header_bytes = NW_IPV4_MIN_BYTES;
	bool has_options = ip->version_and_words != 0x45;
	if (has_options) {
		header_bytes = (ip->version_and_words & 15) * 4u;
		if (ip->version_and_words >> 4 != 4 || header_bytes < NW_IPV4_MIN_BYTES ||
		    !nw_take(cursor, nw_below_64(header_bytes - NW_IPV4_MIN_BYTES)))
			return NW_VERDICT_dropped_malformed;
	}
	__u32 total_bytes = NW_HOST16(ip->total_bytes_be);
	if (total_bytes < header_bytes || total_bytes > left)
		return NW_VERDICT_dropped_malformed;
	if (!has_options && !nw_is_right_sum(nw_sum_of_header(ip)))
		return NW_VERDICT_dropped_checksum;
	packet->ip = ip;
	packet->ip_bytes = total_bytes;
	nw_map_ipv4(&packet->tuple.source, ip->source_be);
	nw_map_ipv4(&packet->tuple.destination, ip->destination_be);
	packet->tuple.protocol = ip->protocol;
	enum nw_verdict verdict = has_options          ? NW_VERDICT_dropped_ip_options
				  : nw_is_fragment(ip) ? NW_VERDICT_dropped_fragment
						       : NW_UNDECIDED;
	if (ip->fragment_be & NW_BE16(NW_FRAGMENT_OFFSET))
		return nw_is_judged(ip->protocol) ? verdict : NW_VERDICT_dropped_protocol;
	__u32 bytes = total_bytes - header_bytes;
	bool sound;
	if (ip->protocol == NW_PROTOCOL_TCP)
		sound = nw_parse_tcp(cursor, bytes, packet);
	else if (ip->protocol == NW_PROTOCOL_UDP)
		sound = nw_parse_udp(cursor, bytes, nw_is_fragment(ip), packet);
	else if (ip->protocol == NW_PROTOCOL_ICMP)
		sound = nw_parse_icmp(cursor, bytes, packet);
	else
		return nw_is_tunnel(ip->protocol) ? verdict : NW_VERDICT_dropped_protocol;
	return sound ? verdict : NW_VERDICT_dropped_malformed;
}

// A DHCP server's answer may come before we have the address that it is for, so the address is not looked at.
NW_STEP bool nw_is_dhcp_answer(const struct nw_packet *packet)
{
	return packet->tuple.protocol == NW_PROTOCOL_UDP &&
	       packet->tuple.source_port_be == NW_BE16(NW_PORT_DHCP_SERVER) &&
	       packet->tuple.destination_port_be == NW_BE16(NW_PORT_DHCP_CLIENT);
}

// `mac` is the receiving port's own address, `zone` the port's. NW_UNDECIDED: `packet` is filled.
NW_STEP enum nw_verdict nw_parse(struct nw_cursor cursor, const __u8 *mac, __u16 zone,
				 struct nw_packet *packet)
{
	struct nw_packet empty = {};
	*packet = empty;
	packet->tuple.zone = zone;
	packet->frame_bytes = nw_bytes_left(cursor);
	packet->end = cursor.end;
	struct nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &cursor);
	if (!ethernet)
		return NW_VERDICT_dropped_malformed;
	packet->ethernet = ethernet;
	switch (ethernet->ethertype_be) {
	case NW_BE16(NW_ETHERTYPE_IPV4):
		break;
	case NW_BE16(NW_ETHERTYPE_ARP):
		return NW_VERDICT_passed_to_kernel;
	case NW_BE16(NW_ETHERTYPE_IPV6):
		return nw_parse_ipv6(&cursor);
	case NW_BE16(NW_ETHERTYPE_VLAN):
	case NW_BE16(NW_ETHERTYPE_QINQ):
		return NW_VERDICT_dropped_vlan;
	default:
		return NW_VERDICT_dropped_not_ip;
	}
	enum nw_verdict verdict = nw_parse_ipv4(&cursor, packet);
	if (verdict == NW_VERDICT_dropped_malformed)
		return verdict;
	if (verdict == NW_UNDECIDED && nw_is_dhcp_answer(packet))
		return NW_VERDICT_passed_to_kernel;
	if (!nw_is_mac(ethernet->destination, mac))
		return NW_VERDICT_dropped_not_for_us;
	if ((verdict == NW_UNDECIDED || verdict == NW_VERDICT_dropped_fragment ||
	     verdict == NW_VERDICT_dropped_ip_options) &&
	    (nw_is_martian(packet->ip->source_be) || nw_is_martian(packet->ip->destination_be)))
		return NW_VERDICT_dropped_martian;
	return verdict;
}
