// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the map `flow_tags`, which has one byte for each slot of the flow table.
//
// The tags are 64 times smaller than the table and stay in the CPU's cache. XDP uses them to skip the slots
// that cannot hold a flow, so a packet without a flow does not wait for memory.
//
// A tag is either unknown or correct, also after a crash. The poller sets a tag before it publishes the
// entry, and marks a slot as unused only after it has reset the entry. An older poller writes no tags.
// neuwerkd therefore clears them before it loads its XDP program, and the poller when it stops. A current
// poller fills them in again.
#pragma once

#include <linux/types.h>

enum {
	NW_TAG_UNKNOWN,    // The entry must be read.
	NW_TAG_UNUSED,     // The sequence of the entry is 0.
	NW_TAG_FIRST_HASH, // From here on, the slot holds no live entry with another tag.
};

enum {
	NW_TAGS_PER_WORD = 8, // An element of the map is a __u64, with the first tag in its lowest byte.
	// The first element holds no tags. neuwerkd clears it last, and the poller sets it when it begins to
	// fill.
	NW_TAG_HEADER_WORDS = 1,
	NW_TAGGED_SLOTS = 1 << 22, // Later slots have no tag, which means NW_TAG_UNKNOWN.
};

// The slot is chosen by the low bits of the hash, so the tag takes the high bits.
static inline __attribute__((always_inline)) __u8 nw_tag_of(__u32 hash)
{
	return (__u8)(hash >> 24 | NW_TAG_FIRST_HASH);
}
