// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Copies the packets that a capture selects into a ring buffer. Include it after frame_ring.h.
//
// Each program is compiled a second time with NW_CAPTURES, and neuwerkd attaches that variant only during a
// capture. The usual variant has none of this code. The steps are global functions that the entry point
// calls one after the other, because Linux 6.1 has no stack space for deeper calls.
#pragma once

#ifdef NW_CAPTURES

#include "abi/gateway.h"
#include "path/capture.h"

// neuwerkd replaces the first two by maps that all ports share.
// clang-format off
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_capture_control); } capture_control SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_RINGBUF); __uint(max_entries, 1 << 16); } capture_ring SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_capture_scratch); } capture_scratch SEC(".maps");
// clang-format on

enum { NW_MACS_BYTES = 12, NW_VLAN_TAG_BYTES = 4 };

// Copies up to `limit_bytes` of the frame. Returns false on failure.
NW_ENV bool nw_copy_frame(NW_CONTEXT *context, __u32 offset, void *to, __u64 bytes, const __u32 limit_bytes)
{
	// The verifier must see both bounds of the length, so the compiler may not rearrange this.
	__u64 last = bytes - 1;
	__asm__ __volatile__("" : "+r"(last));
	if (last >= limit_bytes)
		last = limit_bytes - 1;
	__asm__ __volatile__("" : "+r"(last));
	return !(NW_IS_TC ? bpf_skb_load_bytes(context, offset, to, last + 1)
			  : bpf_xdp_load_bytes((void *)context, offset, to, last + 1));
}

// Saves the head of the frame before the pipeline rewrites it. A length of 0 marks an expired lease.
NW_ENV_GLOBAL int nw_capture_begin(NW_CONTEXT *context, __u32 port)
{
	const struct nw_capture_control *control = nw_env_element(&capture_control, 0);
	struct nw_capture_record *record = nw_env_element(&capture_scratch, 0);
	if (!control || !record)
		return 0;
	struct nw_capture_head *head = &record->received;
	head->frame_bytes = 0;
	if (nw_env_now_coarse_ns() >= nw_load(&control->until_ns))
		return 0;
	__builtin_memset(record, 0, __builtin_offsetof(struct nw_capture_record, received));
	record->ingress = port;
#if NW_IS_TC
	head->frame_bytes = context->len;
	if (context->vlan_present) {
		__be16 *tag = (__be16 *)&head->byte[NW_MACS_BYTES];
		tag[0] = nw_load(&context->vlan_proto);
		tag[1] = NW_BE16(nw_load(&context->vlan_tci));
		record->tag_bytes = NW_VLAN_TAG_BYTES;
		head->frame_bytes += NW_VLAN_TAG_BYTES;
		bpf_skb_load_bytes(context, 0, head->byte, NW_MACS_BYTES);
		return nw_copy_frame(context, NW_MACS_BYTES, tag + 2, context->len - NW_MACS_BYTES,
				     NW_CAPTURE_HEAD_BYTES - NW_MACS_BYTES - NW_VLAN_TAG_BYTES);
	}
#else
	head->frame_bytes = bpf_xdp_get_buff_len(context);
#endif
	return nw_copy_frame(context, 0, head->byte, head->frame_bytes, NW_CAPTURE_HEAD_BYTES);
}

NW_ENV_GLOBAL int nw_capture_verdict(__u32 verdict, __u32 egress_port)
{
	struct nw_capture_record *record = nw_env_element(&capture_scratch, 0);
	if (record) {
		record->verdict = verdict;
		record->egress = verdict == NW_VERDICT_forwarded_in_xdp ? egress_port : NW_CAPTURE_NO_PORT;
	}
	return 0;
}

// Returns whether the capture wants the packet.
NW_ENV_GLOBAL int nw_capture_select(NW_CONTEXT *context)
{
	const struct nw_capture_control *control = nw_env_element(&capture_control, 0);
	struct nw_capture_scratch *scratch = nw_env_element(&capture_scratch, 0);
	if (!control || !scratch || !scratch->record.received.frame_bytes ||
	    !nw_wants_verdict(&control->settings, scratch->record.verdict))
		return false;
	struct nw_capture_head *sent = &scratch->sent;
	sent->frame_bytes = scratch->record.received.frame_bytes;
	if (scratch->record.egress != NW_CAPTURE_NO_PORT)
		nw_copy_frame(context, 0, sent->byte, sent->frame_bytes, NW_CAPTURE_HEAD_BYTES);
	return scratch->record.views = nw_select_views(&control->settings, scratch);
}

NW_ENV_GLOBAL __u32 nw_capture_search(const struct nw_tuple *tuple, __u32 hash)
{
	const struct nw_config *config = nw_env_config();
	return config && tuple ? nw_search(config, tuple, hash) : NW_SLOT_UNUSED;
}

NW_ENV_GLOBAL int nw_capture_flow(__u32 index)
{
	struct nw_capture_record *record = nw_env_element(&capture_scratch, 0);
	const struct nw_config *config = nw_env_config();
	const struct nw_flow_line *line = index < NW_SLOT_BUSY ? nw_env_flow_line(index) : nullptr;
	if (record && config && line) {
		record->tuple.protocol = line->protocol;
		nw_capture_note_flow(record, line, config);
	}
	return 0;
}

NW_ENV_GLOBAL int nw_capture_rule(__u32 generation, __u32 index)
{
	struct nw_capture_record *record = nw_env_element(&capture_scratch, 0);
	const struct nw_config *config = nw_env_config();
	if (!record || !config)
		return 0;
	record->generation = generation;
	if (index == NW_NO_DECISION)
		return 0;
	const struct nw_decision *decision = nw_decision_of(config, generation, index);
	record->has_rule = true;
	record->group = decision ? decision->group : NW_INBOUND_GROUP;
	record->rule = decision ? decision->rule : index % NW_INBOUND_RULE_LIMIT;
	return 0;
}

// Returns false when the ring is full.
NW_ENV bool nw_submit_capture(NW_CONTEXT *context, const struct nw_capture_record *record,
			      const __u32 capacity_bytes)
{
	struct nw_capture_record *copy =
		bpf_ringbuf_reserve(&capture_ring, sizeof(*copy) + capacity_bytes, 0);
	if (!copy)
		return false;
	if (!nw_copy_frame(context, 0, copy + 1, record->copied_bytes, capacity_bytes)) {
		bpf_ringbuf_discard(copy, BPF_RB_NO_WAKEUP);
		return false;
	}
	*copy = *record;
	bpf_ringbuf_submit(copy, BPF_RB_NO_WAKEUP);
	return true;
}

NW_ENV_GLOBAL int nw_capture_emit(NW_CONTEXT *context)
{
	struct nw_capture_control *control = nw_env_element(&capture_control, 0);
	struct nw_capture_record *record = nw_env_element(&capture_scratch, 0);
	if (!control || !record)
		return 0;
	__u32 bytes = record->received.frame_bytes - record->tag_bytes;
	if (bytes > control->settings.snap_bytes)
		bytes = control->settings.snap_bytes;
	record->copied_bytes = bytes;
	record->time_ns = nw_env_now_ns();
	record->lost_packets = nw_load(&control->lost_packets);
	bool is_written;
	if (bytes <= NW_RECORD_SMALL_BYTES)
		is_written = nw_submit_capture(context, record, NW_RECORD_SMALL_BYTES);
	else if (bytes <= NW_RECORD_ETHERNET_BYTES)
		is_written = nw_submit_capture(context, record, NW_RECORD_ETHERNET_BYTES);
	else if (bytes <= NW_RECORD_JUMBO_BYTES)
		is_written = nw_submit_capture(context, record, NW_RECORD_JUMBO_BYTES);
	else
		is_written = nw_submit_capture(context, record, NW_CAPTURE_FRAME_BYTES);
	if (!is_written)
		__sync_fetch_and_add(&control->lost_packets, nw_view_count(record->views));
	return 0;
}

// Call it after nw_capture_verdict. `passage` is null if the pipeline has not run.
NW_ENV void nw_capture_end(NW_CONTEXT *context, const struct nw_passage *passage)
{
	if (!nw_capture_select(context))
		return;
	if (passage) {
		if (passage->flow_hash)
			nw_capture_flow(nw_capture_search(&passage->packet.tuple, passage->flow_hash));
		nw_capture_rule(passage->generation, passage->decision);
	}
	nw_capture_emit(context);
}

#else

#define NW_CAPTURES 0
#define nw_capture_begin(context, port)
#define nw_capture_verdict(verdict, egress_port)
#define nw_capture_end(context, passage)

#endif
