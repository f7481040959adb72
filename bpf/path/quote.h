// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Parses and translates the start of the original packet, which an ICMP error quotes.
#pragma once

#include "abi/config.h"
#include "path/checksum.h"
#include "path/flow.h"
#include "path/ipv6.h"

enum {
	NW_ICMP_UNREACHABLE = 3, // "fragmentation needed" among them
	NW_ICMP_TIME_EXCEEDED = 11,
	NW_ICMP_PARAMETER_PROBLEM = 12,
	NW_ICMPV6_UNREACHABLE = 1, // RFC 4443 §3
	NW_ICMPV6_TOO_BIG = 2,
	NW_ICMPV6_TIME_EXCEEDED = 3,
	NW_ICMPV6_PARAMETER_PROBLEM = 4,
	NW_QUOTED_PING_BYTES = 6, // up to and including the identifier
};

// Returns whether a packet is an ICMP error that hosts act on. Source quench is obsolete (RFC 6633), and a
// redirect is valid only on its link. Packets of other protocols have type 0.
NW_STEP bool nw_is_icmp_error(const struct nw_packet *packet)
{
	if (packet->is_ipv6)
		return packet->icmp_type >= NW_ICMPV6_UNREACHABLE &&
		       packet->icmp_type <= NW_ICMPV6_PARAMETER_PROBLEM;
	return packet->icmp_type == NW_ICMP_UNREACHABLE || packet->icmp_type == NW_ICMP_TIME_EXCEEDED ||
	       packet->icmp_type == NW_ICMP_PARAMETER_PROBLEM;
}

// In the tuple of an echo reply, the identifier is the other port.
NW_STEP void nw_answer_ping(const struct nw_wire_icmp *quoted, struct nw_tuple *answer)
{
	if (quoted->type == nw_echo_request(answer->protocol))
		answer->destination_port_be = quoted->identifier_be;
	else if (quoted->type == nw_echo_reply(answer->protocol))
		answer->source_port_be = quoted->identifier_be;
}

// Skips a quoted header, and sets the addresses and the protocol that a reply to it would have.
NW_STEP bool nw_take_quoted_ipv4(struct nw_cursor *cursor, struct nw_tuple *answer)
{
	const struct nw_wire_ipv4 *ip = nw_take_as(nw_wire_ipv4, cursor);
	if (!ip || ip->version_and_words >> 4 != 4 || ip->protocol == NW_PROTOCOL_ICMPV6 ||
	    ip->fragment_be & NW_BE16(NW_FRAGMENT_OFFSET)) // A later fragment has data in place of ports.
		return false;
	__u32 header_bytes = (ip->version_and_words & 15) * 4u;
	if (header_bytes < NW_IPV4_MIN_BYTES || !nw_take(cursor, header_bytes - NW_IPV4_MIN_BYTES))
		return false;
	answer->source = nw_mapped_ipv4(ip->destination_be);
	answer->destination = nw_mapped_ipv4(ip->source_be);
	answer->protocol = ip->protocol;
	return true;
}

// The only accepted extension header is that of a first fragment, which a link with a small MTU reports.
NW_STEP bool nw_take_quoted_ipv6(struct nw_cursor *cursor, struct nw_tuple *answer)
{
	const struct nw_wire_ipv6 *ip = nw_take_as(nw_wire_ipv6, cursor);
	if (!ip || NW_HOST32(ip->version_class_label_be) >> 28 != 6)
		return false;
	nw_copy_address(&answer->source, ip->destination);
	nw_copy_address(&answer->destination, ip->source);
	answer->protocol = ip->next_header;
	if (ip->next_header == NW_HEADER_FRAGMENT) {
		const struct nw_wire_fragment *header = nw_take_as(nw_wire_fragment, cursor);
		if (!header || header->place_be & NW_BE16(NW_IPV6_FRAGMENT_OFFSET))
			return false;
		answer->protocol = header->next_header;
	}
	return answer->protocol != NW_PROTOCOL_ICMP;
}

// Fills `answer` with the tuple of a reply to the quoted packet. Returns false if the packet is not an error,
// is truncated, or quotes a packet that its receiver did not send.
NW_STEP bool nw_quoted_answer(const struct nw_packet *packet, struct nw_tuple *answer)
{
	if (!packet->icmp || !nw_is_icmp_error(packet))
		return false;
	struct nw_cursor cursor = {(__u8 *)packet->icmp + NW_ICMP_BYTES, packet->end};
	if (!(packet->is_ipv6 ? nw_take_quoted_ipv6(&cursor, answer)
			      : nw_take_quoted_ipv4(&cursor, answer)) ||
	    !nw_same_address(&answer->destination, &packet->tuple.destination))
		return false;
	answer->source_port_be = 0;
	answer->destination_port_be = 0;
	if (nw_is_icmp(answer->protocol)) {
		const struct nw_wire_icmp *icmp =
			(const struct nw_wire_icmp *)nw_take(&cursor, NW_QUOTED_PING_BYTES);
		if (icmp)
			nw_answer_ping(icmp, answer);
		return icmp;
	}
	const struct nw_wire_ports *ports = nw_take_as(nw_wire_ports, &cursor);
	if (ports && (answer->protocol == NW_PROTOCOL_TCP || answer->protocol == NW_PROTOCOL_UDP)) {
		answer->source_port_be = ports->destination_be;
		answer->destination_port_be = ports->source_be;
	}
	return ports;
}

// Sets one quoted port, or the ICMP identifier, to `port_be`. The quote must include the ports. Its layer 4
// checksum is updated if present. `change` is the checksum delta of the quoted address. Returns the delta for
// the error's own checksum.
NW_STEP __u32 nw_translate_quoted_ports(struct nw_cursor quote, __u8 protocol, bool is_source, __be16 port_be,
					__u32 change)
{
	__u32 bytes = (__u32)(quote.end - quote.position);
	if (nw_is_tunnel(protocol))
		return 0;
	if (protocol == NW_PROTOCOL_ICMP) {
		struct nw_wire_icmp *icmp = (struct nw_wire_icmp *)quote.position;
		__be16 checksum_be = icmp->checksum_be;
		change = nw_changed16(icmp->identifier_be, port_be);
		icmp->identifier_be = port_be;
		icmp->checksum_be = nw_checksum_after(checksum_be, change);
		return change + nw_changed16(checksum_be, icmp->checksum_be);
	}
	struct nw_wire_udp *udp = (struct nw_wire_udp *)quote.position; // TCP has the same port offsets
	__u32 moved = nw_changed16(is_source ? udp->source_be : udp->destination_be, port_be);
	if (is_source)
		udp->source_be = port_be;
	else
		udp->destination_be = port_be;
	if (protocol == NW_PROTOCOL_UDP && bytes >= NW_UDP_BYTES) {
		__be16 checksum_be = udp->checksum_be;
		udp->checksum_be = nw_udp_checksum_after(checksum_be, change + moved);
		return moved + nw_changed16(checksum_be, udp->checksum_be);
	}
	if (protocol == NW_PROTOCOL_TCP && bytes >= NW_TCP_MIN_BYTES) {
		struct nw_wire_tcp *tcp = (struct nw_wire_tcp *)quote.position;
		__be16 checksum_be = tcp->checksum_be;
		tcp->checksum_be = nw_checksum_after(checksum_be, change + moved);
		return moved + nw_changed16(checksum_be, tcp->checksum_be);
	}
	return moved;
}

// Applies NAT to an ICMP error, so that it quotes the packet as its receiver sent it: with the external
// address and port outside, and with the client's inside. `line` is the entry for replies to the quoted
// packet, which travel in the direction of the error. nw_quoted_answer must have accepted the packet, and its
// `end` must be the end of the datagram.
NW_STEP void nw_translate_error(struct nw_packet *packet, const struct nw_flow_line *line,
				const struct nw_config *config)
{
	if (line->external == NW_NOT_TRANSLATED)
		return;
	bool inbound = nw_is_inbound(line);
	struct nw_address external = nw_external_address(line, config);
	__be32 address_be = inbound ? line->inside.word_be[3] : external.word_be[3];
	__be16 port_be = inbound ? line->inside_port_be : line->external_port_be;

	struct nw_wire_ipv4 *ip = packet->ip;
	__u32 change = nw_changed32(inbound ? ip->destination_be : ip->source_be, address_be);
	ip->checksum_be = nw_checksum_after(ip->checksum_be, change);
	if (inbound)
		ip->destination_be = address_be;
	else
		ip->source_be = address_be; // for any inside sender, such as a router with a small MTU

	struct nw_wire_ipv4 *quoted = (struct nw_wire_ipv4 *)(packet->icmp + 1);
	change = nw_changed32(inbound ? quoted->source_be : quoted->destination_be, address_be);
	if (inbound)
		quoted->source_be = address_be;
	else
		quoted->destination_be = address_be;
	__u32 total = change;
	if (quoted->checksum_be) { // some routers quote it unfilled
		__be16 before_be = quoted->checksum_be;
		quoted->checksum_be = nw_checksum_after(before_be, change);
		total += nw_changed16(before_be, quoted->checksum_be);
	}
	// NOLINTNEXTLINE(bugprone-implicit-widening-of-multiplication-result): 60 at most
	struct nw_cursor ports = {(__u8 *)quoted + (quoted->version_and_words & 15) * 4u, packet->end};
	total += nw_translate_quoted_ports(ports, quoted->protocol, inbound, port_be, change);
	packet->icmp->checksum_be = nw_checksum_after(packet->icmp->checksum_be, total);
}
