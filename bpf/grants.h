// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Finds the decision that replaces another one because of a DNS grant (abi/policy.h). The search starts from
// the few sets that contain the address, so its cost does not grow with the number of rules.
#pragma once

#include "abi/policy.h"
#include "path/grant.h"

enum { NW_GRANT_SEARCH_STEPS = 24 }; // of a binary search; enough for all decisions of a bank

// Returns the slot of a word within its bank, or NW_GRANT_SLOTS if the word is absent.
NW_ENV_GLOBAL __u32 nw_find_word(__u64 wanted, __u32 first_slot, __u64 seed)
{
	__u32 slot = nw_grant_home(wanted, seed);
	for (__u32 i = 0; i < NW_GRANT_PROBE_SLOTS; i++) {
		const __u64 *place = nw_env_grant(first_slot + slot);
		__u64 word = place ? nw_load(place) : (__u64)NW_GRANT_UNUSED;
		if (word == wanted)
			return slot;
		if (word == NW_GRANT_UNUSED)
			break;
		slot = (slot + 1) & (NW_GRANT_SLOTS - 1);
	}
	return NW_GRANT_SLOTS;
}

// The destination as grants hold it. An unknown IPv6 address gets a number that no grant has. The second hash
// keeps a client from finding a collision by trying the addresses of a /64.
NW_ENV_GLOBAL __u32 nw_grant_address(const struct nw_tuple *tuple, __u32 bank)
{
	const struct nw_config *config = nw_env_config();
	if (!tuple || !config)
		return NW_GRANT_IPV6_FIRST + NW_GRANT_SLOTS;
	if (!nw_is_ipv6_address(&tuple->destination))
		return NW_HOST32(tuple->destination.word_be[3]);
	__u64 seed = config->hash_seed;
	__u32 first_slot = bank ? NW_GRANT_SLOTS : 0;
	__u32 slot = nw_find_word(nw_ipv6_word(&tuple->destination, ~seed), first_slot, seed);
	if (slot != NW_GRANT_SLOTS)
		slot = nw_find_word(nw_ipv6_word(&tuple->destination, seed), first_slot, seed);
	return NW_GRANT_IPV6_FIRST + slot;
}

// Finds the first decision from `first` on that has another group, or this set or a later one; otherwise
// `end`. `wanted` is the lower 32 bits of a word. Returns twice the index, plus 1 if the decision has exactly
// this set.
NW_ENV_GLOBAL __u32 nw_seek_set(__u32 first, __u32 end, __u32 wanted)
{
	for (int i = 0; i < NW_GRANT_SEARCH_STEPS && first < end; i++) {
		__u32 middle = first + (end - first) / 2;
		const struct nw_decision *decision = nw_env_decision(middle);
		__u32 found = decision ? (__u32)decision->group << 16 | decision->grant_set : 0;
		if (found == wanted)
			return 2 * middle + 1;
		if (found < wanted && !((found ^ wanted) >> 16))
			first = middle + 1;
		else
			end = middle;
	}
	return 2 * first;
}

// Returns the group's first decision whose set contains the address, or `end`. `key` is a word of any set.
NW_ENV_GLOBAL __u32 nw_seek_grant(__u32 first, __u32 end, __u64 key, __u32 home)
{
	for (__u32 i = 0; i < NW_GRANT_PROBE_SLOTS; i++) {
		const __u64 *slot = nw_env_grant(home);
		home = (home & NW_GRANT_SLOTS) | ((home + 1) & (NW_GRANT_SLOTS - 1));
		__u64 word = slot ? nw_load(slot) : (__u64)NW_GRANT_UNUSED;
		if (word == NW_GRANT_UNUSED)
			break;
		if ((word ^ key) >> 16 || !nw_env_takes_grant(word, home & NW_GRANT_SLOTS))
			continue;
		__u32 found = nw_seek_set(first, end, (__u32)word);
		__u32 is_found = -(found & 1);
		__asm__("" : "+r"(is_found)); // With a branch, Linux 6.1 verifies 150,000 more instructions.
		end ^= (end ^ found / 2) & is_found;
	}
	return end;
}

// Returns the decision that replaces `head`, or `head` itself, which has NW_DECISION_HAS_GRANTS. Both indexes
// are relative to their bank.
NW_ENV_GLOBAL __u32 nw_granted(__u32 head, __u32 bank, __u32 address)
{
	const struct nw_config *config = nw_env_config();
	if (!config)
		return head;
	__u32 base = bank ? config->policy_decision_limit : 0;
	const struct nw_decision *link = nw_env_decision(base + head + 1);
	if (!link)
		return head;
	__u32 first = base + link->rule;
	for (int i = 0; i < NW_GRANT_GROUPS_MAX && first < base + link->audit_rule; i++) {
		const struct nw_decision *decision = nw_env_decision(first);
		if (!decision)
			break;
		__u64 key = nw_grant_word(address, decision->group, NW_GRANT_SET_LOOSE);
		__u32 end =
			(nw_seek_set(first, base + link->audit_rule, (__u32)key) + 1) / 2; // of this group
		__u32 found = nw_seek_grant(
			first, end, key, nw_grant_home(key, config->hash_seed) | (bank ? NW_GRANT_SLOTS : 0));
		found = nw_env_first_match(first, found, end, key, bank ? NW_GRANT_SLOTS : 0);
		if (found < end)
			return found - base;
		first = end;
	}
	return head;
}
