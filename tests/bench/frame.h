// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The one frame that the benchmark sends, and how flows are told apart: by their ports.
#pragma once

#include "path/packet.h"

struct nw_bench_frame {
	struct nw_wire_ethernet ethernet;
	struct nw_wire_ipv4 ip;
	struct nw_wire_udp udp;
	__u8 payload[18];
} __attribute__((packed));
static_assert(sizeof(struct nw_bench_frame) == 60, "the smallest Ethernet frame, without its check sequence");

enum {
	NW_BENCH_WHEEL_FRAMES = 64,  // that go round: one NAPI budget
	NW_BENCH_BACKLOG = 128,      // frames that wait at the device at most; a veth ring holds 256
	NW_BENCH_PATIENCE = 1 << 20, // frames that pass the full device by before it is taken for stuck
	NW_BENCH_GENTLE_PAUSE_NS = 100000,
	NW_BENCH_TARGETS = 4096, // and source ports towards one destination port
};

enum nw_bench_way { // the last one of a broadcast takes the frame itself, the others copies
	NW_BENCH_WAY_DEVICE,
	NW_BENCH_WAY_RIM,
};

// Where a flow goes, with the checksums of flow 0 if it went there.
struct nw_bench_target {
	__be32 address_be;
	__be16 port_be, ip_checksum_be, udp_checksum_be;
};

// The only element of the map `settings`, shared with user space.
struct nw_bench_settings {
	struct nw_bench_frame frame; // of flow 0, checksums filled
	__u32 first_flow, flows;
	__u32 is_once;      // 1: one frame of each flow, then no more
	__u32 turn;         // the next flow, from the first; written by who sends
	__u32 device_task;  // id of the thread that polls the device's receiving interface; 0: be gentle
	__u64 sent;         // written by the generator
	__u64 taken;        // frames that the device polled, written when it did
	__u32 target_count; // 0: every flow goes where `frame` does
	struct nw_bench_target targets[NW_BENCH_TARGETS]; // of the flows, in turn
};

#ifdef __bpf__
// By words: of a packed struct the compiler would copy single bytes.
NW_STEP void nw_bench_copy(struct nw_bench_frame *to, const struct nw_bench_frame *from)
{
	__u32 *target = (__u32 *)to;
	const __u32 *source = (const __u32 *)from;
	for (__u32 i = 0; i < sizeof(*to) / sizeof(*target); i++)
		target[i] = source[i];
}

// Makes it the frame of the next flow.
NW_STEP void nw_bench_next(struct nw_bench_frame *frame, struct nw_bench_settings *set)
{
	nw_bench_copy(frame, &set->frame);
	__u32 flow = set->first_flow + set->turn;
	set->turn = set->turn + 1 < set->flows || set->is_once ? set->turn + 1 : 0;
	if (set->target_count) {
		const struct nw_bench_target *target =
			&set->targets[flow % set->target_count & (NW_BENCH_TARGETS - 1)];
		frame->ip.destination_be = target->address_be;
		frame->ip.checksum_be = target->ip_checksum_be;
		frame->udp.destination_be = target->port_be;
		frame->udp.checksum_be = target->udp_checksum_be;
	}
	__u32 source = flow % NW_BENCH_TARGETS, destination = flow / NW_BENCH_TARGETS;
	frame->udp.source_be = NW_BE16(NW_HOST16(frame->udp.source_be) + source);
	frame->udp.destination_be = NW_BE16(NW_HOST16(frame->udp.destination_be) + destination);
	// The sum grows by what the ports grew (RFC 1624, eqn. 3); 0 stands for "no checksum" and is sent as
	// ffff.
	__u32 sum = (__u16)~NW_HOST16(frame->udp.checksum_be) + source + destination;
	sum = (sum & 0xffff) + (sum >> 16);
	__u16 checksum = ~sum;
	frame->udp.checksum_be = NW_BE16(checksum ? checksum : 0xffff);
}
#endif
