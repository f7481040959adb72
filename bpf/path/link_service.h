// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Recognises DHCP requests, VRRP advertisements and IGMP queries among the frames that the parser rejected.
//
// These packets are never forwarded. The parser rejects them because they have a group address or another
// protocol than TCP, UDP and ICMP. A host service can still admit them (bpf/host.h).
#pragma once

#include "abi/host_rules.h"
#include "path/ipv6.h"

enum {
	NW_PROTOCOL_IGMP = 2,
	NW_PROTOCOL_AH = 51, // VRRP version 2 with `auth_type AH` (RFC 2338 §5.3.6.3)
	NW_PROTOCOL_VRRP = 112,
	NW_IGMP_QUERY = 0x11,
	NW_PORT_DHCPV6_SERVER = 547,
};

// The host service that a packet needs.
struct nw_link_service {
	__be16 port_be;
	__u8 protocol;
	__u8 kind; // of enum nw_host_bit; 0: no service can admit the packet
};

NW_STEP struct nw_link_service nw_link_service_of(__u8 protocol, __u16 port, __u8 kind)
{
	struct nw_link_service service = {NW_BE16(port), protocol, kind};
	return service;
}

// The tuple is empty if the header checksum is wrong.
NW_STEP struct nw_link_service nw_ipv4_link_service(struct nw_cursor cursor, const struct nw_tuple *tuple)
{
	const struct nw_link_service none = {};
	const struct nw_wire_ipv4 *ip = nw_take_as(nw_wire_ipv4, &cursor);
	if (!ip || nw_is_fragment(ip))
		return none;
	if (tuple->protocol == NW_PROTOCOL_UDP)
		return ip->destination_be == 0xffffffff &&
				       tuple->destination_port_be == NW_BE16(NW_PORT_DHCP_SERVER)
			       ? nw_link_service_of(NW_PROTOCOL_UDP, NW_PORT_DHCP_SERVER, NW_HOST_GROUP)
			       : none;
	bool is_multicast = NW_HOST32(ip->destination_be) >> 28 == 0xe;
	const struct nw_link_service vrrp =
		nw_link_service_of(NW_PROTOCOL_VRRP, 0, is_multicast ? NW_HOST_GROUP : NW_HOST_UNICAST);
	if (tuple->protocol == NW_PROTOCOL_VRRP)
		return vrrp;
	if (!nw_take(&cursor, nw_below_64((ip->version_and_words & 15) * 4u - NW_IPV4_MIN_BYTES)))
		return none;
	const __u8 *first = (const __u8 *)nw_take(&cursor, 1); // the type of IGMP, the next header of AH
	if (!first)
		return none;
	if (tuple->protocol == NW_PROTOCOL_AH && *first == NW_PROTOCOL_VRRP)
		return vrrp;
	// A snooping switch stops delivering a group to a host that does not answer its queries.
	if (tuple->protocol == NW_PROTOCOL_IGMP && *first == NW_IGMP_QUERY && is_multicast)
		return nw_link_service_of(NW_PROTOCOL_VRRP, 0, NW_HOST_IGMP_QUERY);
	return none;
}

// Neither DHCPv6 nor VRRP uses extension headers.
NW_STEP struct nw_link_service nw_ipv6_link_service(struct nw_cursor cursor)
{
	const struct nw_link_service none = {};
	const struct nw_wire_ipv6 *ip = nw_take_as(nw_wire_ipv6, &cursor);
	if (!ip)
		return none;
	bool is_multicast = ip->destination[0] == 0xff;
	if (ip->next_header == NW_PROTOCOL_VRRP)
		return nw_link_service_of(NW_PROTOCOL_VRRP, 0,
					  is_multicast ? NW_HOST_GROUP : NW_HOST_UNICAST);
	const struct nw_wire_udp *udp = nw_take_as(nw_wire_udp, &cursor);
	if (udp && is_multicast && ip->next_header == NW_PROTOCOL_UDP &&
	    udp->destination_be == NW_BE16(NW_PORT_DHCPV6_SERVER))
		return nw_link_service_of(NW_PROTOCOL_UDP, NW_PORT_DHCPV6_SERVER, NW_HOST_GROUP);
	return none;
}

// Whether the parser gives this verdict to any of these packets.
NW_STEP bool nw_may_be_link_service(enum nw_verdict parsed)
{
	return parsed == NW_VERDICT_dropped_not_for_us || parsed == NW_VERDICT_dropped_martian ||
	       parsed == NW_VERDICT_dropped_protocol;
}

// `parsed` is the parser's verdict, for which nw_may_be_link_service holds.
NW_STEP struct nw_link_service nw_find_link_service(const struct nw_packet *packet, enum nw_verdict parsed)
{
	const struct nw_link_service none = {};
	struct nw_cursor cursor = {(__u8 *)packet->ethernet, packet->end, 0};
	const struct nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &cursor);
	if (!ethernet)
		return none;
	bool is_group_mac = ethernet->destination[0] & 1;
	if (parsed == NW_VERDICT_dropped_not_for_us && !is_group_mac)
		return none;
	struct nw_link_service service =
		packet->is_ipv6 ? nw_ipv6_link_service(cursor) : nw_ipv4_link_service(cursor, &packet->tuple);
	return service.kind == NW_HOST_UNICAST && parsed != NW_VERDICT_dropped_protocol ? none : service;
}
