// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the range index in `policy_nodes`: a trie that gives an IPv6 address the same number as the B-tree
// of abi/families.h, in fewer steps.
//
// The index is optional and the B-trees are always complete, so releases with and without it read each
// other's banks.
#pragma once

#include "families.h"

enum {
	NW_INDEX_STEP_LIMIT = 10, // A longer search uses the B-tree.
	NW_INDEX_STEPS_PER_NODE = 8,
	NW_INDEX_SHIFT_BITS = 6,
	NW_INDEX_FLAG_BITS = 4,
	NW_INDEX_SHORT_KEYS = 32,
};
#define NW_INDEX_FLAGS(code) ((code) % (1u << NW_INDEX_FLAG_BITS))
#define NW_INDEX_SHIFT(operand) ((operand) % (1u << NW_INDEX_SHIFT_BITS))
#define NW_INDEX_OFFSET_MAX 0x7fffffffffffffffull
#define NW_INDEX_SHORT_KEY_MAX 0xffffffffu

// The flags of a step. With neither NW_INDEX_RADIX nor NW_INDEX_SEARCH, a final step searches
// nw_short_keys. For any other such step, and in releases without short keys, the B-tree has the answer.
enum {
	// The operand is last << NW_INDEX_SHIFT_BITS | shift. A value below `base` has position 0. Any other
	// has position 1 + (offset >> shift), but at most `last`.
	NW_INDEX_RADIX = 1 << 0,
	// The operand is a node of 16 ascending words. Word i is the last offset that has position i.
	NW_INDEX_SEARCH = 1 << 1,
	NW_INDEX_LOW_HALF = 1 << 2, // This step and all after it read the lower 64 bits of the address.
	NW_INDEX_FINAL = 1 << 3,
};

// A step turns one half of the address into a position. The offset is that half minus `base`.
struct nw_index_step {
	__u64 base;
	// Plus the position: the next step, counted from the start of the bank, or with NW_INDEX_FINAL the
	// number of the address.
	__u32 first;
	__u32 code; // operand << NW_INDEX_FLAG_BITS | flags
} __attribute__((may_alias));
static_assert(sizeof(struct nw_index_step) * NW_INDEX_STEPS_PER_NODE == sizeof(struct nw_policy_node),
	      "pinned layout");

// The step's operand is node << NW_INDEX_SHIFT_BITS | shift. A value below `base` has position 0. Key i is
// the last offset >> shift that has position i.
struct nw_short_keys {
	__u32 key[NW_INDEX_SHORT_KEYS];
} __attribute__((may_alias));
static_assert(sizeof(struct nw_short_keys) == sizeof(struct nw_policy_node), "pinned layout");

// The first steps. They lie in nw_families::zero.
struct nw_index_roots {
	struct nw_index_step source, destination;
} __attribute__((may_alias));
static_assert(sizeof(struct nw_index_roots) <= sizeof(((struct nw_families *)0)->zero), "pinned layout");
