// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Temporary blocks, the map `blocks`: the longest prefix that holds an address says until when it is blocked.
//
// The value is a time of CLOCK_MONOTONIC in nanoseconds, so a block ends without neuwerkd too. 0 exempts a
// network from the blocks around it.
#pragma once

#include <linux/types.h>

enum { NW_BLOCK_ROOM = 32768 }; // two sets while one replaces the other, exemptions included

struct nw_block_key {
	__u32 prefix_bits;
	__be32 address_be;
};
