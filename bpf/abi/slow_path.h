// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the map `slow_path`: the length of the poller's queue, and who has recently used the slow path.
//
// All CPUs update the usage without a lock. A lost update only makes a share less exact.
#pragma once

#include "flow.h"

enum {
	NW_SOURCE_SLOTS = 4096,  // by hash
	NW_GROUP_SLOTS = 1024,   // by group number
	NW_PUNT_GROUP = 0xfffd,  // Packets that start no flow share the slow path as one group.
	NW_USAGE_ERA_SHIFT = 10, // Usage halves after each 2^n packets that were admitted under pressure.
	// The queue's capacity in frames. An AF_XDP ring holds 2,048, of which two bursts may be uncounted.
	NW_QUEUE_FRAMES = 1920,
	NW_QUEUE_LARGE_FRAMES = 896, // in the ring buffer of generic mode
	NW_LARGE_FRAME_BYTES = 256,
	NW_POLLER_SILENCE_TICKS = 3, // After this time without a poller, the queue's length is unknown.
};

struct nw_usage {
	__u32 era;
	__u32 packets; // as of `era`
};

struct nw_source_usage {
	struct nw_usage usage;
	__u32 refused_packets;     // wraps
	__u32 group;               // of the last refused packet
	struct nw_address address; // likewise
};

struct nw_slow_path {
	__u32 flow_lines_max; // neuwerkd writes this.
	// The poller writes these six.
	__u32 polled_ticks; // 0: never
	__u32 dequeued_packets;
	__u32 sending_workers; // that have dequeued packets and not yet sent them
	__u64 locked_ns;       // for how long the workers have held their lock
	__u32 ring_workers;    // that read `frame_rings`; 0: the poller reads only `frames`
	__u32 pausing_workers; // A bit for each worker that will read its rings without a wake-up.
	// neuwerkd writes this. From then on, grants of other gateways may be missing. 0: never.
	__u64 grants_current_until_ns;
	__u32 zero[6];
	// XDP writes the rest. The counters wrap.
	__u32 enqueued_packets;
	__u32 contended_packets; // admitted under pressure
	__u32 refused_packets;
	__u32 zero2;
	struct nw_usage total;
	struct nw_usage group[NW_GROUP_SLOTS];
	struct nw_source_usage source[NW_SOURCE_SLOTS];
} __attribute__((aligned(8)));
static_assert(__builtin_offsetof(struct nw_slow_path, enqueued_packets) == 64,
	      "a cache line for each writer");
