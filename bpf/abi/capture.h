// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the settings and the records of a packet capture, which are the same for XDP and the poller.
//
// Nothing here is pinned. A new layout needs a new file name in userspace/dataplane/tap/poller_ring.h.
#pragma once

#include "flow.h"
#include "verdict.h"

enum {
	NW_FILTER_LIMIT = 512, // instructions of one filter, and steps for one packet
	NW_FILTER_WORDS = 16,  // of scratch memory
	// Filters read this much of a frame. The pipeline rewrites nothing behind it.
	NW_CAPTURE_HEAD_BYTES = 256,
	NW_CAPTURE_FRAME_BYTES = 65535 + 14 + 40, // the longest merged IPv6 packet
	NW_CAPTURE_NO_PORT = 255,
	// Replaces the verdict of a packet that the poller has built, such as a TCP reset.
	NW_CAPTURE_GENERATED = NW_VERDICT_ROOM - 1,
};
static_assert((int)NW_VERDICT_COUNT <= (int)NW_CAPTURE_GENERATED, "the number is no verdict");

// An instruction of classic BPF.
struct nw_filter_instruction {
	__u16 code;
	__u8 if_true, if_false;
	__u32 constant;
};

struct nw_filter {
	struct nw_filter_instruction instruction[NW_FILTER_LIMIT];
};

struct nw_capture_settings {
	__u64 verdicts; // one bit for each
	__u64 ports;    // one bit for each; 0: every packet once, with its inside addresses
	__u64 outside_ports;
	__u32 snap_bytes; // the most that is copied of a frame
	__u32 zero;
	struct nw_filter flow;       // must match the packet before or after NAT
	struct nw_filter expression; // must match the view that is written
};

struct nw_capture_control {
	// CLOCK_MONOTONIC. neuwerkd keeps extending this lease, so a capture cannot outlive it.
	__u64 until_ns;
	__u64 lost_packets; // found the ring full; the only word that the producer writes
	struct nw_capture_settings settings;
};

struct nw_capture_head {
	__u32 frame_bytes; // of the whole frame
	__u32 zero;
	__u8 byte[NW_CAPTURE_HEAD_BYTES];
};

enum nw_capture_view { NW_VIEW_RECEIVED = 1 << 0, NW_VIEW_SENT = 1 << 1 };

// What a record's `tuple` is. A flow entry stores no rule, so neuwerkd evaluates the policy for the tuple.
enum nw_capture_tuple {
	NW_TUPLE_NONE,
	NW_TUPLE_PACKET,   // of this packet, which has no flow
	NW_TUPLE_OUTBOUND, // of the first packet of its flow, which came from inside
	NW_TUPLE_INBOUND,  // likewise, from outside
};

// The frame follows this header, as the pipeline has left it.
struct nw_capture_record {
	__u64 time_ns;      // CLOCK_MONOTONIC
	__u64 lost_packets; // by this producer, so far
	struct nw_tuple tuple;
	__u32 copied_bytes;
	__u32 generation;
	__u32 rule; // as in nw_decision, if has_rule
	__u16 group;
	__be16 external_port_be;
	__be32 external_be; // 0: no translated flow
	__u8 verdict;
	__u8 ingress, egress; // indexes into nw_config.port, or NW_CAPTURE_NO_PORT
	__u8 views;           // enum nw_capture_view
	__u8 tuple_kind;      // enum nw_capture_tuple
	__u8 has_rule;
	__u8 tag_bytes;            // of a VLAN tag that the card has removed; only `received` has it
	__u8 icmp_type, icmp_code; // with NW_TUPLE_PACKET
	__u8 zero[3];
	struct nw_capture_head received;
};
static_assert(sizeof(struct nw_capture_record) == 96 + NW_CAPTURE_HEAD_BYTES, "no padding");
