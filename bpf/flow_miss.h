// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Decides on a packet that has no flow entry.
#pragma once

#include "flow_hit.h"
#include "host.h"
#include "report.h"
#include "to_proxy.h"

// A flow begins with a bare TCP SYN (RFC 9293 §3.5), any UDP datagram, or an ICMP echo request.
NW_STEP enum nw_verdict nw_may_begin(const struct nw_packet *packet)
{
	if (packet->tuple.protocol == NW_PROTOCOL_TCP) {
		__u8 flags = packet->tcp_flags & (NW_SEEN_SYN | NW_SEEN_ACK | NW_SEEN_FIN | NW_SEEN_RST);
		if (flags != NW_SEEN_SYN)
			return NW_VERDICT_dropped_no_flow;
	}
	if (nw_is_icmp(packet->tuple.protocol)) {
		if (packet->icmp_type == nw_echo_reply(packet->tuple.protocol))
			return NW_VERDICT_dropped_no_flow;
		if (packet->icmp_type != nw_echo_request(packet->tuple.protocol) || packet->icmp_code)
			return NW_VERDICT_dropped_icmp_type;
	}
	return nw_is_spent(packet) ? NW_VERDICT_dropped_ttl : NW_VERDICT_handed_to_poller;
}

// Handles a packet without a flow. The policy also decides who may query the DNS proxy, and at which address.
NW_STEP enum nw_verdict nw_handle_miss(struct nw_passage *passage)
{
	const struct nw_packet *packet = &passage->packet;
	enum nw_verdict verdict = nw_own_address(passage);
	bool is_own = verdict != NW_UNDECIDED;
	if (is_own && (verdict == NW_VERDICT_passed_to_kernel ||
		       packet->tuple.destination_port_be != NW_BE16(NW_PORT_DNS)))
		return verdict;
	if (passage->port->side == NW_SIDE_OUTSIDE)
		return is_own ? verdict : NW_VERDICT_dropped_no_flow;
	if (!is_own && nw_is_steering() && nw_has_proxy_socket(passage))
		return NW_VERDICT_passed_to_proxy;
	verdict = nw_evaluate_policy(passage, &packet->tuple, packet->icmp_type, packet->icmp_code);
	if (verdict == NW_VERDICT_passed_to_kernel)
		return verdict;
	if (is_own) {
		passage->decision = NW_NO_DECISION;
		return NW_VERDICT_dropped_own_address;
	}
	if (verdict != NW_VERDICT_forwarded_in_xdp) {
		if (verdict != NW_VERDICT_dropped_no_policy)
			nw_report(passage, &packet->tuple, NW_EVENT_denied, verdict, 0);
		return verdict;
	}
	verdict = nw_may_begin(packet);
	if (passage->inspection && verdict != NW_VERDICT_dropped_ttl &&
	    nw_needs_proxy(&packet->tuple, passage->inspection)) {
		if (verdict == NW_VERDICT_handed_to_poller)
			nw_report_audit(passage, &packet->tuple, NW_VERDICT_passed_to_proxy);
		return nw_pass_to_proxy(passage);
	}
	if (verdict != NW_VERDICT_handed_to_poller)
		return verdict;
	if (passage->is_dry_run)
		return verdict;
	nw_report_audit(passage, &packet->tuple, verdict);
	__u64 *bucket = nw_env_bucket(NW_BUCKET_MISSES);
	if (!bucket || !nw_take_token(bucket, nw_env_now_ns(), passage->config->miss_interval_ns,
				      passage->config->miss_burst_ns))
		return NW_VERDICT_dropped_poller_busy;
	return NW_VERDICT_handed_to_poller;
}

// Only the first fragment has ports, so the poller remembers it. The poller also parses IP options. A packet
// for this host goes to the kernel unless its destination is an SNAT address. The kernel reassembles nothing
// without the first fragment, which is checked here like a whole packet.
NW_STEP enum nw_verdict nw_handle_fragment_or_options(struct nw_passage *passage,
						      enum nw_verdict verdict_without_poller)
{
	const struct nw_packet *packet = &passage->packet;
	bool is_first = !nw_is_later_fragment(packet);
	bool is_external = nw_is_for_external(&packet->tuple);
	enum nw_verdict verdict = NW_UNDECIDED;
	if (!is_external || (is_first && !nw_has_entry(passage->config, &packet->tuple)))
		verdict = nw_own_address(passage);
	if (verdict == NW_VERDICT_passed_to_kernel || (verdict != NW_UNDECIDED && !is_external))
		return is_first ? verdict : NW_VERDICT_passed_to_kernel;
	return nw_punt(passage, verdict_without_poller);
}
