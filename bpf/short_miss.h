// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Decides on a plain TCP or UDP packet for which short_lookup.h has found no flow entry.
//
// It handles the two results that come in floods: the policy denies the packet, or the packet begins a flow
// that needs no inspection. For any other packet it changes nothing, and the general pipeline runs. Only the
// tuple is passed to calls, so the compiler builds neither the packet nor the context on the stack.
#pragma once

#include "flow_miss.h"
#include "plain_packet.h"

// Returns whether a valid packet could begin a flow, and may leave its link.
NW_STEP bool nw_is_first_packet(const struct nw_packet *packet)
{
	if (nw_rarely(packet->is_ipv6 ? nw_is_ipv6_martian(&packet->tuple.destination) ||
						nw_stays_on_link(&packet->tuple)
				      : nw_is_martian(packet->ip->source_be) ||
						nw_is_martian(packet->ip->destination_be)))
		return false;
	return nw_may_begin(packet) == NW_VERDICT_handed_to_poller;
}

// Returns NW_UNDECIDED if the general pipeline must run. `passage` returns the generation and the decision.
NW_STEP enum nw_verdict nw_handle_short_miss(const struct nw_plain *plain, struct nw_passage *passage)
{
	const struct nw_config *config = passage->config = plain->config;
	struct nw_packet packet = nw_read_plain(plain);
	if (nw_rarely(plain->port->side == NW_SIDE_OUTSIDE || !nw_validate_plain(plain, &packet) ||
		      !nw_is_first_packet(&packet)))
		return NW_UNDECIDED;
	const struct nw_tuple tuple = packet.tuple;
	if ((plain->is_ipv6 ? nw_is_own_ipv6(&tuple)
			    : nw_is_own_ipv4(config, tuple.destination.word_be[3])) ||
	    nw_is_tuple_blocked(config, &tuple))
		return NW_UNDECIDED;
	const enum nw_verdict verdict = nw_evaluate_policy(passage, &tuple, 0, 0);
	if (nw_is_policy_denial(verdict)) {
		if (nw_rarely(passage->inspection) &&
		    (verdict == NW_VERDICT_denied_by_rule || nw_awaits_name(passage, &tuple)))
			return NW_UNDECIDED; // The server name may decide.
		nw_report(passage, &tuple, NW_EVENT_denied, verdict, 0);
		return nw_is_rejected(passage, verdict) && nw_admit(passage, &tuple, NW_BUCKET_REJECTS)
			       ? NW_VERDICT_handed_to_poller
			       : verdict;
	}
	if (verdict != NW_VERDICT_forwarded_in_xdp ||
	    (passage->inspection && nw_needs_proxy(&tuple, passage->inspection)))
		return NW_UNDECIDED;
	nw_report_audit(passage, &tuple, NW_VERDICT_handed_to_poller);
	return nw_admit(passage, &tuple, NW_BUCKET_MISSES) ? NW_VERDICT_handed_to_poller
							   : NW_VERDICT_dropped_poller_busy;
}
