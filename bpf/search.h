// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Searches for a flow entry that is not at the start of its probe sequence. The search is not inlined.
#pragma once

#include "path/flow.h"

// Returns an nw_read for one entry, which another CPU may be writing. NW_READ_stable means that it matches.
NW_ENV_GLOBAL int nw_compare_entry(__u32 index, const struct nw_tuple *tuple)
{
	const struct nw_config *config = nw_env_config();
	const struct nw_flow_line *shared = nw_env_flow_line(index);
	struct nw_flow_line line;
	const enum nw_read read =
		config && shared && tuple ? nw_read_sequenced(shared, &line, NW_LINE_WORDS) : NW_READ_busy;
	return read != NW_READ_stable || nw_line_matches(&line, tuple, config) ? read : NW_READ_other;
}

// A search returns the index of the tuple's entry, or one of these.
#define NW_SLOT_UNUSED 0xffffffffu
#define NW_SLOT_BUSY 0xfffffffeu // a possible match is being written

// Searches one probe sequence. `index` is the hash of the tuple.
NW_ENV_GLOBAL __u32 nw_probe(const struct nw_tuple *tuple, __u32 index, __u32 mask)
{
	__u32 outcome = NW_SLOT_UNUSED;
	for (__u32 i = 0; i < nw_probe_limit(mask); i++, index++) {
		index &= mask;
		int read = nw_compare_entry(index, tuple);
		if (read == NW_READ_unused)
			return outcome;
		if (read == NW_READ_busy)
			outcome = NW_SLOT_BUSY;
		else if (read == NW_READ_stable)
			return index;
	}
	return outcome;
}

// A moving entry is published in its new slot before the old one is deleted, so the old one is read first.
NW_STEP __u32 nw_search(const struct nw_config *config, const struct nw_tuple *tuple, __u32 hash)
{
	__u32 mask = nw_load(&config->flow_line_mask); // first: the poller doubles it last
	nw_rmb();
	if (nw_load(&config->flows_move)) {
		__u32 index = nw_probe(tuple, hash, mask >> 1);
		if (index != NW_SLOT_UNUSED)
			return index;
	}
	return nw_probe(tuple, hash, mask);
}
