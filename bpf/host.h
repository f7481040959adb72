// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Decides which packets reach this host: those for a host service, and replies to the host's own traffic.
#pragma once

#include "host_socket.h"
#include "own.h"
#include "packet_context.h"
#include "path/link_service.h"
#include "path/quote.h"
#include "path/track.h"

// Returns whether a packet for a local address is a reply to this host. No rule exposes a listener:
//  1. A packet from inside to an SNAT address is never a reply.
//  2. An echo reply passes. The kernel gives it to the socket of the request, and sends no response.
//  3. An ICMP error is treated like a reply to the packet that it quotes.
//  4. TCP other than a bare SYN needs a connection with exactly this tuple.
//  5. UDP needs a socket that is connected to this remote or has sent to it, or a configuration that admits
//     the reply.
NW_ENV_CALL bool nw_answers_host(const struct nw_passage *passage)
{
	const struct nw_packet *packet = &passage->packet;
	struct nw_tuple answer = packet->tuple;
	if (passage->port->side == NW_SIDE_INSIDE && nw_is_for_external(&answer))
		return false;
	if (nw_is_icmp(answer.protocol)) {
		if (packet->icmp_type == nw_echo_reply(answer.protocol))
			return true;
		if (!nw_quoted_answer(packet, &answer))
			return false;
		if (nw_is_icmp(answer.protocol))
			return true;
	} else if (answer.protocol == NW_PROTOCOL_TCP &&
		   (packet->tcp_flags & (NW_SEEN_SYN | NW_SEEN_ACK)) == NW_SEEN_SYN) {
		return false;
	}
	enum nw_host_socket socket = nw_env_host_socket(passage->context, &answer);
	if (socket != NW_HOST_SOCKET_OPEN || !nw_is_for_ephemeral_udp(&answer))
		return socket >= NW_HOST_SOCKET_CONNECTED;
	return nw_env_is_requested(&answer) || nw_is_awaited(&answer) ||
	       nw_matches_host_rule(&answer, NW_PROTOCOL_UDP, answer.source_port_be, passage->port->side,
				    NW_HOST_REPLY);
}

// Admits a packet to this host if it is for a configured service or is a reply. Returns NW_UNDECIDED if the
// packet has another destination.
NW_STEP enum nw_verdict nw_own_address(const struct nw_passage *passage)
{
	const struct nw_packet *packet = &passage->packet;
	if (!nw_is_for_host(&packet->tuple))
		return packet->is_ipv6 && nw_stays_on_link(&packet->tuple) ? NW_VERDICT_dropped_martian
									   : NW_UNDECIDED;
	bool is_icmp = nw_is_icmp(packet->tuple.protocol);
	__u8 protocol = is_icmp ? (__u8)NW_PROTOCOL_ICMP : packet->tuple.protocol;
	__be16 port_be = is_icmp ? 0 : packet->tuple.destination_port_be;
	if ((!is_icmp || packet->icmp_type == nw_echo_request(packet->tuple.protocol)) &&
	    nw_is_host_service(&packet->tuple, protocol, port_be, passage->port->side))
		return NW_VERDICT_passed_to_kernel;
	return nw_answers_host(passage) ? NW_VERDICT_passed_to_kernel : NW_VERDICT_dropped_own_address;
}

// Passes a DHCP request, a VRRP advertisement or an IGMP query if a host service admits it. Every other
// packet keeps the parser's verdict.
NW_ENV_CALL enum nw_verdict nw_admit_link_service(const struct nw_passage *passage, enum nw_verdict parsed)
{
	const struct nw_packet *packet = &passage->packet;
	const struct nw_link_service service = nw_find_link_service(packet, parsed);
	if (!service.kind || !nw_matches_host_rule(&packet->tuple, service.protocol, service.port_be,
						   passage->port->side, service.kind))
		return parsed;
	if (service.kind == NW_HOST_UNICAST && !nw_is_for_host(&packet->tuple))
		return parsed;
	return NW_VERDICT_passed_to_kernel;
}
