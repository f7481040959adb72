// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Copies a frame into the ring buffer `frames`, for the poller. Include it after maps.h and pipeline.h.
#pragma once

#include "abi/frame_ring.h"

// The kernel reserves only constant sizes. A record takes the smallest of these that holds its frame.
enum {
	NW_RECORD_SMALL_BYTES = 256,
	NW_RECORD_ETHERNET_BYTES = 1536,
	NW_RECORD_JUMBO_BYTES = NW_MTU_MAX_BYTES + NW_ETHERNET_BYTES,
};

static __always_inline struct nw_handoff nw_handoff_of(const struct nw_passage *passage)
{
	struct nw_handoff handoff = {
		.magic = NW_HANDOFF_MAGIC,
		.generation = passage->generation,
		.decision = passage->decision,
		.flow_hash = passage->flow_hash,
	};
	return handoff;
}

#if NW_IS_TC
#define NW_CONTEXT struct __sk_buff
#else
#define NW_CONTEXT struct xdp_md
#endif

// Returns a record that holds the frame and is not submitted yet, or nullptr.
static __always_inline struct nw_frame_record *nw_reserve_record(NW_CONTEXT *context, __u64 frame_bytes,
								 const __u32 capacity_bytes)
{
	// The verifier must see both bounds of the length, so the compiler may not rearrange this.
	__u64 last = frame_bytes - 1;
	__asm__ __volatile__("" : "+r"(last));
	if (last >= capacity_bytes)
		return nullptr;
	__asm__ __volatile__("" : "+r"(last));
	struct nw_frame_record *record = bpf_ringbuf_reserve(&frames, sizeof(*record) + capacity_bytes, 0);
	if (record && (NW_IS_TC ? bpf_skb_load_bytes(context, 0, record + 1, last + 1)
				: bpf_xdp_load_bytes((void *)context, 0, record + 1, last + 1))) {
		bpf_ringbuf_discard(record, 0);
		return nullptr;
	}
	return record;
}

// Returns false when the ring is full. The function is global so that the verifier walks it only once.
NW_ENV_GLOBAL int nw_copy_to_poller(NW_CONTEXT *context, const struct nw_handoff *handoff, __u32 frame_bytes,
				    __u32 segment_bytes, __u32 port)
{
	if (!handoff)
		return false;
	struct nw_frame_record *record;
	if (NW_IS_TC && frame_bytes <= NW_RECORD_SMALL_BYTES)
		record = nw_reserve_record(context, frame_bytes, NW_RECORD_SMALL_BYTES);
	else if (NW_IS_TC && frame_bytes <= NW_RECORD_ETHERNET_BYTES)
		record = nw_reserve_record(context, frame_bytes, NW_RECORD_ETHERNET_BYTES);
	else if (!NW_IS_TC || frame_bytes <= NW_RECORD_JUMBO_BYTES)
		record = nw_reserve_record(context, frame_bytes, NW_RECORD_JUMBO_BYTES);
	else
		record = nw_reserve_record(context, frame_bytes, NW_MERGED_MAX_BYTES);
	if (!record)
		return false;
	record->time_ns = nw_env_now_coarse_ns();
	record->handoff = *handoff;
	record->frame_bytes = frame_bytes;
	record->segment_bytes = segment_bytes;
	record->port = port;
	record->zero = 0;
	bpf_ringbuf_submit(record, 0);
	return true;
}
