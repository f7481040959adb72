// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the records of the ring buffer `frames`, which carries frames to the poller where AF_XDP cannot.
//
// AF_XDP takes neither a frame from the tc program of generic mode nor a frame that exceeds one page.
#pragma once

#include "handoff.h"

#include <linux/types.h>

enum {
	NW_FRAME_RING_BYTES = 1 << 21,
	NW_MERGED_MAX_BYTES = 65535 + 14, // an Ethernet frame with the longest IP packet
};

// The frame follows this header. The record may be longer than the two.
struct nw_frame_record {
	__u64 time_ns; // CLOCK_MONOTONIC_COARSE
	struct nw_handoff handoff;
	__u32 frame_bytes;
	__u16 segment_bytes; // of a merged packet: the payload of each segment; otherwise 0
	__u8 port;           // index into nw_config.port
	__u8 zero;
};
static_assert(sizeof(struct nw_frame_record) == 32, "pinned layout");
