// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the table that holds all address sets: an array of nodes, which is element 0 of `address_sets`.
//
// The prefixes of all sets cut each address family into ranges. One B+ tree per family maps a range to a
// membership record, which lists the sets that contain it. neuwerkd is the only writer. It never changes a
// reachable node: it writes copies, and then publishes both roots with one store.
#pragma once

#include <linux/types.h>

enum {
	NW_SET_LIMIT = 1024,
	NW_SET_BLOCKS = 0, // the id of the set of temporary blocks
	NW_SET_NAME_BYTES = 64,
	NW_SET_IPV4_SLOTS = 32,
	NW_SET_IPV6_SLOTS = 12,
	NW_SET_LEVEL_LIMIT = 10, // Branches are at least half full, so this suffices for NW_SET_NODE_LIMIT.
	NW_SET_NODE_LIMIT = 1 << 21,
	NW_SET_NAMES_PER_NODE = 4,
	// Node 0 holds the roots, and the next nodes hold the name of each set id.
	NW_SET_FIRST_TREE_NODE = 1 + NW_SET_LIMIT / NW_SET_NAMES_PER_NODE,
	// A reference with this bit is the index of a branch. Any other is that of a membership record.
	NW_SET_BRANCH = 1 << 30,
	NW_SET_NONE = 0, // the reference of a range that is in no set
};

// Slot i covers the addresses from first[i] up to the next slot. Unused slots repeat the last one.
// Addresses are in host byte order.
struct nw_set_ipv4_branch {
	__u32 first[NW_SET_IPV4_SLOTS];
	__u32 ref[NW_SET_IPV4_SLOTS];
};

struct nw_set_ipv6_branch {
	__u64 first_high[NW_SET_IPV6_SLOTS];
	__u32 ref[NW_SET_IPV6_SLOTS];
	__u64 first_low[NW_SET_IPV6_SLOTS];
};

struct nw_set_membership {
	__u64 blocked_until_ns;        // CLOCK_MONOTONIC, so that a block also ends while neuwerkd is down
	__u64 sets[NW_SET_LIMIT / 64]; // one bit for each set id
};

union nw_set_node {
	struct nw_set_ipv4_branch ipv4;
	struct nw_set_ipv6_branch ipv6;
	struct nw_set_membership membership;
	__u64 roots;                                         // IPv6 reference << 32 | IPv4 reference
	char name[NW_SET_NAMES_PER_NODE][NW_SET_NAME_BYTES]; // empty: the id is free
};
static_assert(sizeof(union nw_set_node) == 256, "pinned layout");
