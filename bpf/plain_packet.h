// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Reads the packets of the short paths: TCP or UDP without IP options, extension headers or fragmentation.
//
// Each step reads the frame again, which is cheaper than keeping its fields across a map lookup.
#pragma once

#include "abi/config.h"
#include "path/checksum.h"
#include "path/ipv6.h"

#define nw_rarely(condition) __builtin_expect(!!(condition), 0)

// A frame that is long enough for its IP header and 8 more bytes.
struct nw_plain {
	struct nw_cursor frame;
	__u32 frame_bytes;
	bool is_ipv6; // a constant
	const struct nw_config *config;
	const struct nw_port *port; // where the frame has arrived
	__u32 segment_bytes;        // as in nw_frame_record
};

NW_STEP __u32 nw_plain_ip_bytes(bool is_ipv6)
{
	return is_ipv6 ? NW_IPV6_BYTES : NW_IPV4_MIN_BYTES;
}

NW_STEP __u8 *nw_plain_ports(const struct nw_plain *plain)
{
	return plain->frame.position + NW_ETHERNET_BYTES + nw_plain_ip_bytes(plain->is_ipv6);
}

// The tuple is right only if the packet is plain.
NW_STEP struct nw_packet nw_read_plain(const struct nw_plain *plain)
{
	struct nw_packet packet = {.ethernet = (struct nw_wire_ethernet *)plain->frame.position,
				   .end = plain->frame.end,
				   .frame_bytes = plain->frame_bytes,
				   .is_ipv6 = plain->is_ipv6};
	if (plain->is_ipv6) {
		packet.ip6 = (struct nw_wire_ipv6 *)(packet.ethernet + 1);
		nw_copy_address(&packet.tuple.source, packet.ip6->source);
		nw_copy_address(&packet.tuple.destination, packet.ip6->destination);
		packet.tuple.protocol = packet.ip6->next_header;
	} else {
		packet.ip = (struct nw_wire_ipv4 *)(packet.ethernet + 1);
		nw_map_ipv4(&packet.tuple.source, packet.ip->source_be);
		nw_map_ipv4(&packet.tuple.destination, packet.ip->destination_be);
		packet.tuple.protocol = packet.ip->protocol;
	}
	__builtin_memcpy(&packet.tuple.source_port_be, (const __u32 *)nw_plain_ports(plain), sizeof(__u32));
	packet.tuple.zone = plain->port->zone;
	return packet;
}

// An IPv4-mapped source is martian. It would match the entry of an IPv4 flow.
NW_STEP bool nw_is_plain(const struct nw_packet *packet)
{
	if (nw_rarely(packet->tuple.protocol != NW_PROTOCOL_UDP && packet->tuple.protocol != NW_PROTOCOL_TCP))
		return false;
	if (packet->is_ipv6)
		return NW_HOST32(packet->ip6->version_class_label_be) >> 28 == 6 &&
		       !nw_is_ipv6_martian(&packet->tuple.source);
	return !nw_rarely(packet->ip->version_and_words != 0x45 || nw_is_fragment(packet->ip));
}

// Returns whether the headers are valid, and the packet is one to route. It fills in the rest of `packet`.
NW_STEP bool nw_validate_plain(const struct nw_plain *plain, struct nw_packet *packet)
{
	const __u32 header_bytes = nw_plain_ip_bytes(plain->is_ipv6);
	const __u32 ip_bytes = plain->is_ipv6 ? NW_IPV6_BYTES + NW_HOST16(packet->ip6->payload_bytes_be)
					      : NW_HOST16(packet->ip->total_bytes_be);
	packet->ip_bytes = (__u16)ip_bytes;
	if (nw_rarely(ip_bytes + NW_ETHERNET_BYTES > plain->frame_bytes || ip_bytes < header_bytes ||
		      nw_is_spent(packet) || !nw_is_mac(packet->ethernet->destination, plain->port->mac) ||
		      (!plain->is_ipv6 && nw_fold(nw_sum_of_header(packet->ip)) != 0xffff)))
		return false;
	struct nw_cursor rest = {nw_plain_ports(plain), plain->frame.end};
	if (packet->tuple.protocol == NW_PROTOCOL_TCP)
		return nw_parse_tcp(&rest, ip_bytes - header_bytes, packet);
	packet->tuple.protocol = NW_PROTOCOL_UDP;
	return nw_parse_udp(&rest, ip_bytes - header_bytes, false, packet) &&
	       !nw_rarely(plain->is_ipv6 ? nw_is_dhcpv6_answer(&packet->tuple) : nw_is_dhcp_answer(packet));
}
