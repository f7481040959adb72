// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Searches one node of the address set table. The caller owns the memory, and therefore the loop:
//
//	ref = nw_set_root(node 0, address);
//	while (ref & NW_SET_BRANCH) ref = nw_set_child(node ref - NW_SET_BRANCH, address);
#pragma once

#include "abi/address_set.h"
#include "path/line.h"
#include "path/parse.h"

NW_STEP __u32 nw_set_root(const union nw_set_node *header, bool is_ipv6)
{
	__u64 roots = nw_load(&header->roots);
	return (__u32)(is_ipv6 ? roots >> 32 : roots);
}

// This binary search has no branches, which the CPU would mispredict and the verifier would multiply.
NW_STEP __u32 nw_set_ipv4_child(const struct nw_set_ipv4_branch *branch, __u64 address)
{
	__u64 slot = 0;
	for (__u64 step = NW_SET_IPV4_SLOTS / 2; step; step /= 2) {
		__u64 difference = branch->first[slot + step] - address - 1;
		__asm__("" : "+r"(difference)); // The compiler must not turn the sign into a branch.
		slot += (difference >> 32) & step;
		// The verifier of Linux 6.1 needs the mask, which the compiler would remove.
		__asm__("" : "+r"(slot));
		slot &= NW_SET_IPV4_SLOTS - step;
	}
	return branch->ref[slot];
}

NW_STEP __u32 nw_set_ipv6_child(const struct nw_set_ipv6_branch *branch, __u64 high, __u64 low)
{
	for (int i = 1; i < NW_SET_IPV6_SLOTS; i++)
		if (branch->first_high[i] >= high &&
		    (branch->first_high[i] > high || branch->first_low[i] > low))
			return branch->ref[i - 1];
	return branch->ref[NW_SET_IPV6_SLOTS - 1];
}

NW_STEP __u32 nw_set_child(const union nw_set_node *node, const struct nw_address *address, bool is_ipv6)
{
	const __be32 *word = address->word_be;
	if (!is_ipv6)
		return nw_set_ipv4_child(&node->ipv4, NW_HOST32(word[3]));
	return nw_set_ipv6_child(&node->ipv6, (__u64)NW_HOST32(word[0]) << 32 | NW_HOST32(word[1]),
				 (__u64)NW_HOST32(word[2]) << 32 | NW_HOST32(word[3]));
}

NW_STEP bool nw_is_member(const struct nw_set_membership *membership, __u32 set)
{
	return membership->sets[set % NW_SET_LIMIT / 64] >> set % 64 & 1;
}
