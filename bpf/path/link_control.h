// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Decides which IPv6 link control messages reach the host, whether or not IPv6 is forwarded.
//
//	                      inside    one-arm   outside
//	router advertisement  dropped   passed    passed
//	redirect              dropped   dropped   passed
//	listener query        passed    passed    passed
//
// systemd-networkd and NetworkManager read advertisements from a socket, so no sysctl stops them. A one-arm
// port shares its link with the router. An advertisement behind extension headers or in fragments (RFC 7113)
// needs no rule here, and neither does an IPv4 redirect: they are no host service and no reply.
#pragma once

#include "abi/config.h"
#include "path/ipv6.h"

enum {
	NW_ICMPV6_ROUTER_ADVERTISEMENT = 134, // RFC 4861 §4.2
	NW_ICMPV6_REDIRECT = 137,             // RFC 4861 §4.5
};

// Returns the final verdict of a frame that the parser has ended with `verdict`. `side` is an nw_side.
NW_STEP enum nw_verdict nw_filter_link_control(struct nw_cursor frame, __u8 side, enum nw_verdict verdict,
					       struct nw_packet *packet)
{
	if (verdict != NW_VERDICT_passed_to_kernel && verdict != NW_VERDICT_dropped_ipv6)
		return verdict;
	const struct nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &frame);
	if (!ethernet || ethernet->ethertype_be != NW_BE16(NW_ETHERTYPE_IPV6))
		return verdict;
	const struct nw_wire_ipv6 *ip = nw_take_as(nw_wire_ipv6, &frame);
	if (!ip)
		return verdict;
	if (verdict == NW_VERDICT_dropped_ipv6) { // IPv4 with an IPv6 gateway needs neighbour discovery too
		struct nw_chain chain = {frame, NW_HOST16(ip->payload_bytes_be), ip->next_header};
		nw_copy_address(&packet->tuple.source, ip->source);
		return nw_is_listener_query(chain, &packet->tuple) ? NW_VERDICT_passed_to_kernel : verdict;
	}
	const __u8 *type = (const __u8 *)nw_take(&frame, 1);
	if (!type || ip->next_header != NW_PROTOCOL_ICMPV6)
		return verdict;
	bool is_refused = (*type == NW_ICMPV6_ROUTER_ADVERTISEMENT && side == NW_SIDE_INSIDE) ||
			  (*type == NW_ICMPV6_REDIRECT && side != NW_SIDE_OUTSIDE);
	return is_refused ? NW_VERDICT_dropped_wrong_side : verdict;
}
