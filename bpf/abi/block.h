// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the map `blocks`, which has a copy of the IPv4 blocks for bpftool and for older releases.
//
// The longest prefix that contains an address decides. The value is the expiry in nanoseconds of
// CLOCK_MONOTONIC. 0 exempts a network from the blocks around it.
#pragma once

#include <linux/types.h>

enum { NW_BLOCK_ROOM = 32768 }; // two sets while one replaces the other, exemptions included

// Where the pipeline looks for blocks. An older program reads the map `blocks` for every value but 0, so
// neither an upgrade nor a downgrade leaves a gap.
enum nw_block_source {
	NW_BLOCKS_NONE,
	NW_BLOCKS_IN_TRIE, // An older neuwerkd was the last writer.
	NW_BLOCKS_IN_SET,  // NW_SET_BLOCKS of abi/address_set.h
};

struct nw_block_key {
	__u32 prefix_bits;
	__be32 address_be;
};
