// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Keeps the first datagrams of a UDP flow in order.
//
// They wait for the poller, and XDP would forward later ones ahead of them. So a new flow stays on the slow
// path until one of its datagrams finds the poller's queue empty.
#pragma once

#include "path/fair_share.h"
#include "path/track.h"
#include "search.h"

enum {
	NW_ORDERED_PACKET_LIMIT = 2048, // A flow that never pauses leaves the slow path after these.
	NW_ORDERED_IDLE_TICKS = 1,
};

// Returns whether the flow has had as many replies as it has sent datagrams.
NW_STEP bool nw_has_all_replies(const struct nw_config *config, const struct nw_flow_line *line)
{
	const struct nw_tuple tuple =
		nw_is_inbound(line) ? nw_outbound_tuple(line) : nw_inbound_tuple(line, config);
	const __u32 index = nw_search(config, &tuple, nw_flow_hash(&tuple, config->hash_seed));
	const struct nw_flow_line *reply = index < NW_SLOT_BUSY ? nw_env_flow_line(index) : 0;
	return reply && nw_load(&reply->traffic) >> NW_TRAFFIC_BYTES_BITS >= nw_load(&line->traffic) >>
				NW_TRAFFIC_BYTES_BITS;
}

// Returns whether the poller may still have a datagram of the entry. If not, clears its NW_SEEN_QUEUED.
NW_ENV_GLOBAL int nw_may_overtake(__u32 index)
{
	const struct nw_config *config = nw_env_config();
	const struct nw_slow_path *path = nw_env_slow_path();
	struct nw_flow_line *line = nw_env_flow_line(index);
	if (!config || !line)
		return false;
	const __s16 idle_ticks = (__s16)(nw_tick_of(nw_env_jiffy_ns()) - nw_load(&line->last_seen_ticks));
	if (path && idle_ticks <= NW_ORDERED_IDLE_TICKS &&
	    nw_load(&line->traffic) >> NW_TRAFFIC_BYTES_BITS < NW_ORDERED_PACKET_LIMIT) {
		if (nw_load(&path->enqueued_packets) != nw_load(&path->dequeued_packets))
			return true;
		nw_rmb();
		if (nw_load(&path->sending_workers) && !nw_has_all_replies(config, line))
			return true;
	}
	nw_store(&line->seen, (__u8)(nw_load(&line->seen) & ~NW_SEEN_QUEUED));
	return false;
}
