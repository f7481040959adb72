// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines a large policy in `policy_nodes`: cut trees whose leaves hold a few boxes in evaluation order.
//
// A box has one range for each field. Its order is the index of its decision. Of all boxes that contain a
// packet, the one with the lowest order decides. Decision 0 drops, and is also the result for a truncated
// table. Rules that are in no tree are in a diagram (abi/policy.h), whose decisions store their order in
// `audit_rule`.
#pragma once

#include "policy.h"

// The root of a bank with a forest. A program without forest support finds no such decision, and drops.
#define NW_REF_FOREST NW_REF(NW_FIELD_DECISION, 0x0fffffffu)

enum {
	NW_FOREST_TREES = 16, // of one pass: their roots fill a node
	NW_TREE_LEVELS = 8,   // cuts between a root and a leaf, the root among them
	NW_LEAF_BOXES = 8,
	NW_CUT_WIDTH_MAX = 15,
	NW_ORDER_NONE = (1 << 21) - 1,
	NW_NODE_WORDS = sizeof(struct nw_policy_node) / 8, // trees address the bank in 8-byte words
	NW_BOX_WORDS = 4,
};

// The second pass holds the rules of the audit-only pass.
enum nw_pass { NW_PASS_FIRST, NW_PASS_AUDIT, NW_PASS_COUNT };

// Node 0. Node 1 + pass holds the roots of that pass.
struct nw_forest {
	// For a field with long lists, a diagram whose "decision" index replaces the field's value. With 0,
	// the value is used directly.
	__u32 classes[NW_FIELD_COUNT];
	struct {
		__u32 trees;      // a bit for each one
		__u32 rest;       // a reference
		__u32 rest_least; // the least order in it, or NW_ORDER_NONE
		// A diagram over the raw values, for the rules that changed since the trees were built. Its
		// "decision" index is an order, or 0. The field is 0 if there is no such diagram.
		__u32 edits;
	} pass[NW_PASS_COUNT];
} __attribute__((may_alias));

// A cut, one word: `width` bits of a field, from `shift` up, choose among the cuts from word `first` on.
// Width 0 is a leaf: `shift` boxes from there on. `least` is the least order below it.
#define NW_CUT(first, least, shift, width, field)                                                            \
	((__u64)(first) | (__u64)(least) << 32 | (__u64)(shift) << 53 | (__u64)(width) << 58 |               \
	 (__u64)(field) << 62)
#define NW_CUT_FIRST(cut) ((__u32)(cut))
#define NW_CUT_LEAST(cut) ((__u32)((cut) >> 32) & NW_ORDER_NONE)
#define NW_CUT_SHIFT(cut) ((__u32)((cut) >> 53) & 31)
#define NW_CUT_WIDTH(cut) ((__u32)((cut) >> 58) & 15)
#define NW_CUT_FIELD(cut) ((__u32)((cut) >> 62))

// Service and source port share a word, each with a spare bit above it: one subtraction compares both.
#define NW_LANES(service, source_port) ((__u64)(service) | (__u64)(source_port) << 25)
#define NW_LANE_GUARDS (1ull << 24 | 1ull << 41)
enum { NW_LANE_BITS = 42 };

struct nw_box {
	__u32 source, source_span; // the first address, and how many follow it
	__u32 destination, destination_span;
	__u64 low;  // lanes; above them, a bit for each later tree that may hold an earlier box for its
		    // packets
	__u64 high; // lanes with their guards set; above them, the order
} __attribute__((may_alias));
static_assert(sizeof(struct nw_box) == NW_BOX_WORDS * 8, "four in a node");

struct nw_node_words {
	__u64 word[NW_NODE_WORDS];
} __attribute__((may_alias));
