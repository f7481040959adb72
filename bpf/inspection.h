// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Finds out whether a connection can reach a TLS rule among the decisions behind a link (abi/policy.h).
//
// Every rule that the connection can reach counts, because only its ClientHello tells which of them
// matches. The cost does not grow with the number of rules.
#pragma once

#include "grants.h"
#include "path/inspect.h"

// This is a call, so that its map key stays out of the caller's frame. Linux 6.1 has no stack for it there.
NW_ENV_GLOBAL __u32 nw_inspection_at(__u32 index, __u32 order)
{
	const struct nw_decision *decision = nw_env_decision(index);
	return nw_precedes(decision, order) ? nw_tls_inspection(decision) : 0;
}

// Covers those decisions of one group whose sets hold the address. The parameters are as in nw_seek_grant.
NW_ENV_GLOBAL __u32 nw_granted_inspection(__u32 first, __u32 end, __u64 key, __u32 home, __u32 order)
{
	__u32 inspection = 0;
	for (__u32 i = 0; i < NW_GRANT_PROBE_SLOTS; i++) {
		const __u64 *slot = nw_env_grant(home);
		home = (home & NW_GRANT_SLOTS) | ((home + 1) & (NW_GRANT_SLOTS - 1));
		__u64 word = slot ? nw_load(slot) : (__u64)NW_GRANT_UNUSED;
		if (word == NW_GRANT_UNUSED)
			break;
		if ((word ^ key) >> 16)
			continue;
		__u32 found = nw_seek_set(first, end, (__u32)word);
		if (found & 1)
			inspection |= nw_inspection_at(found / 2, order);
	}
	return inspection;
}

// Returns the enum nw_inspection of the decisions that come before `head`. `order` is as in nw_precedes.
NW_ENV_GLOBAL __u32 nw_inspection_before(__u32 head, __u32 bank, __u32 address, __u32 order)
{
	const struct nw_config *config = nw_env_config();
	__u32 base = bank && config ? config->policy_decision_limit : 0;
	const struct nw_decision *link = nw_env_decision(base + head + 1);
	if (!config || !link)
		return NW_INSPECT_TLS;
	__u32 first = base + link->rule, inspection = 0;
	if (link->flags & NW_LINK_DENIES_HOST && nw_precedes(nw_env_decision(first), order))
		inspection = NW_INSPECT_HOST;
	if (link->flags & NW_LINK_ANY_RESOLVER &&
	    nw_precedes(nw_env_decision(first + link->group - 1), order))
		inspection |= NW_INSPECT_ANY_RESOLVER;
	if (!(link->flags & NW_LINK_HAS_TLS))
		return inspection;
	if (link->flags & NW_LINK_ONLY_TLS)
		inspection |= NW_INSPECT_ONLY_TLS;
	if (link->audit_group && nw_precedes(nw_env_decision(first + link->audit_group - 1), order))
		inspection |= NW_INSPECT_TLS;
	if (link->grant_set && nw_precedes(nw_env_decision(first + link->grant_set - 1), order))
		return inspection | NW_INSPECT_TLS | NW_INSPECT_PROXY;
	for (int i = 0; i < NW_GRANT_GROUPS_MAX && first < base + link->audit_rule; i++) {
		const struct nw_decision *decision = nw_env_decision(first);
		if (!decision)
			break;
		__u64 key = nw_grant_word(address, decision->group, NW_GRANT_SET_LOOSE);
		__u32 end = (nw_seek_set(first, base + link->audit_rule, (__u32)key) + 1) / 2;
		__u32 home = nw_grant_home(key, config->hash_seed) | (bank ? NW_GRANT_SLOTS : 0);
		inspection |= nw_granted_inspection(first, end, key, home, order);
		first = end;
	}
	return inspection;
}
