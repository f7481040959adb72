// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Step 4 of the corridor: a packet of a known flow becomes the packet that leaves.
//
// Changed: both MACs, TTL, and with SNAT one address and one port (or ICMP identifier); every checksum
// follows. IPv6 is never translated.
#pragma once

#include "abi/config.h"
#include "abi/flow.h"
#include "path/checksum.h"
#include "path/flow.h"
#include "path/parse.h"

// What the checksum has to follow. Both ports are read and written: of a choice between them the compiler may
// make an offset, and Linux 6.1 forgets the bounds of a packet behind one.
NW_STEP __u32 nw_replace_port(void *header, bool outbound, __be16 port_be)
{
	struct nw_wire_half *port = (struct nw_wire_half *)header;
	__be16 source_be = port[0].be, destination_be = port[1].be;
	port[0].be = outbound ? port_be : source_be;
	port[1].be = outbound ? destination_be : port_be;
	return nw_changed16(outbound ? source_be : destination_be, port_be);
}

// The checksum of layer 4 covers the pseudo header for TCP and UDP (RFC 9293 §3.1, RFC 768), not for ICMP.
NW_STEP void nw_rewrite_tcp(struct nw_wire_tcp *tcp, bool outbound, __be16 port_be, __u32 change)
{
	change += nw_replace_port(tcp, outbound, port_be);
	tcp->checksum_be = nw_checksum_after(tcp->checksum_be, change);
}

NW_STEP void nw_rewrite_udp(struct nw_wire_udp *udp, bool outbound, __be16 port_be, __u32 change)
{
	change += nw_replace_port(udp, outbound, port_be);
	udp->checksum_be = nw_udp_checksum_after(udp->checksum_be, change);
}

NW_STEP void nw_rewrite_icmp(struct nw_wire_icmp *icmp, __be16 identifier_be)
{
	icmp->checksum_be =
		nw_checksum_after(icmp->checksum_be, nw_changed16(icmp->identifier_be, identifier_be));
	icmp->identifier_be = identifier_be;
}

// The new source of an outbound packet, or the new destination of an inbound one.
struct nw_translation {
	__be32 address_be;
	__be16 port_be;
	bool is_translated, outbound;
};

NW_STEP struct nw_translation nw_translation_of(const struct nw_flow_line *line,
						const struct nw_config *config)
{
	struct nw_translation to = {0, 0, line->external != NW_NOT_TRANSLATED, !nw_is_inbound(line)};
	if (!to.is_translated)
		return to;
	to.address_be = to.outbound ? config->external[line->external & (NW_EXTERNAL_LIMIT - 1)].word_be[3]
				    : line->inside.word_be[3];
	to.port_be = to.outbound ? line->external_port_be : line->inside_port_be;
	return to;
}

// Replaces the inside address and port by the external ones (outbound), or the reverse. The answer is what
// the checksum of the IPv4 header has to follow.
NW_STEP __u32 nw_translate(struct nw_packet *packet, bool outbound, __be32 address_be, __be16 port_be)
{
	struct nw_wire_ipv4 *ip = packet->ip;
	__u32 change = nw_changed32(outbound ? ip->source_be : ip->destination_be, address_be);
	if (outbound)
		ip->source_be = address_be;
	else
		ip->destination_be = address_be;

	if (packet->tcp)
		nw_rewrite_tcp(packet->tcp, outbound, port_be, change);
	else if (packet->udp)
		nw_rewrite_udp(packet->udp, outbound, port_be, change);
	else if (packet->icmp)
		nw_rewrite_icmp(packet->icmp, port_be);
	return change;
}

// Both MACs, in the three words that they fill in a frame and in a hop.
NW_STEP void nw_copy_macs(struct nw_wire_ethernet *ethernet, const struct nw_next_hop *hop)
{
	struct nw_wire_word *to = (struct nw_wire_word *)ethernet;
	const struct nw_wire_word *from = (const struct nw_wire_word *)hop + 1;
	for (int i = 0; i < 3; i++)
		to[i].be = from[i].be;
}
static_assert(__builtin_offsetof(struct nw_next_hop, destination_mac) == 4, "its second word");
static_assert(__builtin_offsetof(struct nw_next_hop, source_mac) == 10, "behind the other one");

// The caller has checked that ttl > 1. `change` is what else the IPv4 checksum has to follow.
NW_STEP void nw_decrement_ttl(struct nw_packet *packet, __u32 change)
{
	struct nw_wire_ipv4 *ip = packet->ip;
	if (packet->is_ipv6) {
		packet->ip6->hop_limit--;
	} else {
		ip->ttl--;
		ip->checksum_be =
			nw_checksum_after(ip->checksum_be, change + nw_changed16(NW_BE16(0x0100), 0));
	}
}

// What every forwarded frame needs. `hop` is a stable copy.
NW_STEP void nw_readdress(struct nw_packet *packet, const struct nw_next_hop *hop, __u32 change)
{
	nw_decrement_ttl(packet, change);
	nw_copy_macs(packet->ethernet, hop);
}

// The caller has checked that ip_bytes fits the hop's MTU, too. `line` is a stable copy.
NW_STEP void nw_rewrite(struct nw_packet *packet, const struct nw_flow_line *line,
			const struct nw_config *config, const struct nw_next_hop *hop)
{
	const struct nw_translation to = nw_translation_of(line, config);
	nw_readdress(packet, hop,
		     to.is_translated ? nw_translate(packet, to.outbound, to.address_be, to.port_be) : 0);
}
