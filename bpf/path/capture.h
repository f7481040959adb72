// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Decides whether a capture wants a packet, and notes the packet's flow in its record.
#pragma once

#include "abi/flow_role.h"
#include "path/filter.h"
#include "path/flow.h"

// The working memory for one packet.
struct nw_capture_scratch {
	struct nw_capture_record record;
	struct nw_capture_head sent; // valid if the record has an egress port
	struct nw_filter_state filter;
};

NW_STEP bool nw_has_port(__u64 ports, __u8 port)
{
	return port < NW_PORT_LIMIT && ports >> port & 1;
}

NW_STEP bool nw_wants_verdict(const struct nw_capture_settings *settings, __u32 verdict)
{
	return settings->verdicts >> (verdict % NW_VERDICT_ROOM) & 1;
}

NW_STEP __u32 nw_view_count(__u32 views)
{
	return views == (NW_VIEW_RECEIVED | NW_VIEW_SENT) ? 2 : 1;
}

// Returns the view of a forwarded packet that has the address of the inside host.
NW_STEP __u32 nw_inside_view(const struct nw_capture_settings *settings,
			     const struct nw_capture_scratch *scratch)
{
	const struct nw_capture_record *record = &scratch->record;
	if (record->ingress == NW_CAPTURE_NO_PORT || nw_has_port(settings->outside_ports, record->ingress))
		return NW_VIEW_SENT;
	// On a port that serves both sides, only the translation tells the direction.
	const struct nw_wire_ipv4 *before =
		(const struct nw_wire_ipv4 *)&record->received.byte[NW_ETHERNET_BYTES];
	const struct nw_wire_ipv4 *after =
		(const struct nw_wire_ipv4 *)&scratch->sent.byte[NW_ETHERNET_BYTES];
	return before->source_be == after->source_be && before->destination_be != after->destination_be
		       ? NW_VIEW_SENT
		       : NW_VIEW_RECEIVED;
}

// Returns the views that the capture wants, as bits of nw_capture_view.
NW_STEP __u8 nw_select_views(const struct nw_capture_settings *settings, struct nw_capture_scratch *scratch)
{
	const struct nw_capture_record *record = &scratch->record;
	__u32 views = NW_VIEW_RECEIVED;
	if (settings->ports)
		views = (nw_has_port(settings->ports, record->ingress) ? NW_VIEW_RECEIVED : 0) |
			(nw_has_port(settings->ports, record->egress) ? NW_VIEW_SENT : 0);
	else if (record->egress != NW_CAPTURE_NO_PORT)
		views = nw_inside_view(settings, scratch);
	if (views & NW_VIEW_RECEIVED &&
	    !nw_filter_matches(&settings->expression, &record->received, &scratch->filter))
		views &= NW_VIEW_SENT;
	if (views & NW_VIEW_SENT &&
	    !nw_filter_matches(&settings->expression, &scratch->sent, &scratch->filter))
		views &= NW_VIEW_RECEIVED;
	if (!views || nw_filter_matches(&settings->flow, &record->received, &scratch->filter) ||
	    (record->egress != NW_CAPTURE_NO_PORT &&
	     nw_filter_matches(&settings->flow, &scratch->sent, &scratch->filter)))
		return (__u8)views;
	return 0;
}

// `line` is either entry of the flow.
NW_STEP void nw_capture_note_flow(struct nw_capture_record *record, const struct nw_flow_line *line,
				  const struct nw_config *config)
{
	const __u8 index = nw_load(&line->external);
	const struct nw_address *external = &line->inside;
	if (index != NW_NOT_TRANSLATED) {
		external = &config->external[nw_masked(index, NW_EXTERNAL_LIMIT)];
		record->external_be = external->word_be[3];
		record->external_port_be = line->external_port_be;
	}
	const bool is_inbound = line->zone & NW_FLOW_INBOUND;
	record->tuple_kind = is_inbound ? NW_TUPLE_INBOUND : NW_TUPLE_OUTBOUND;
	record->tuple.zone = 0;
	record->tuple.source = is_inbound ? line->remote : line->inside;
	record->tuple.destination = is_inbound ? *external : line->remote;
	record->tuple.source_port_be = is_inbound ? line->remote_port_be : line->inside_port_be;
	record->tuple.destination_port_be = is_inbound ? line->external_port_be : line->remote_port_be;
}
