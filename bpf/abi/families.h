// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines a dual-stack policy in `policy_nodes`. A search maps each IPv6 address to a number, and one diagram
// or forest classifies both these numbers and IPv4 addresses.
//
// The prefixes of a policy cut the IPv6 address space into ranges. Range i has the number NW_IPV6_FIRST + i.
// No classified IPv4 packet has such an address, because 240.0.0.0/4 is martian.
#pragma once

#include "policy.h"

#define NW_IPV6_FIRST 0xf0000000u
#define NW_IPV4_ALIAS_FIRST 0xe0000000u // No packet has a multicast source.

enum {
	NW_FIELD_FAMILIES = 14, // not a field: a root that names a nw_families
	NW_RANGE_BITS = 3,      // a node holds the first addresses of eight ranges, upper half first
	NW_RANGE_LEVELS = 8,
};

// An implicit B-tree, stored level by level from the top. Each level holds every eighth address of the level
// below, and is padded with addresses of all ones. A single range needs no node.
struct nw_ranges {
	__u32 first_node;
	__u32 last; // the index of the last range
};

struct nw_families {
	struct nw_ranges source, destination;
	__u32 root; // of the diagram or the forest
	// 0, or the root of a diagram that replaces the number of a source by that of its alias. It searches
	// the source and tests its sets. A decision is 0 or the lower 28 bits of the alias's number.
	__u32 aliases;
	__u32 zero[NW_NODE_SLICES - 6];
	__u32 ref[NW_NODE_SLICES]; // all ones, so a reader that expects a diagram node drops
} __attribute__((may_alias));
static_assert(sizeof(struct nw_families) == sizeof(struct nw_policy_node), "it takes the place of one");
