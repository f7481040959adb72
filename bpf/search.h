// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The search for the line of a flow as a call, where it is not among the first of its probe sequence.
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

// Where the line that serves this tuple lies: an index, or why there is none.
#define NW_LINE_UNUSED 0xffffffffu
#define NW_LINE_BUSY 0xfffffffeu // one that may be it is being written at this moment

// Looks at the lines that a lookup visits; `index` is its hash.
NW_ENV_GLOBAL __u32 nw_probe(const struct nw_tuple *tuple, __u32 index, __u32 mask)
{
	__u32 outcome = NW_LINE_UNUSED;
	for (__u32 i = 0; i < nw_probe_limit(mask); i++, index++) {
		index &= mask;
		int read = nw_compare_entry(index, tuple);
		if (read == NW_READ_unused)
			return outcome;
		if (read == NW_READ_busy)
			outcome = NW_LINE_BUSY;
		else if (read == NW_READ_stable)
			return index;
	}
	return outcome;
}

// A line that moves is at its new place before it leaves the old one, so the old one is asked first.
NW_STEP __u32 nw_search(const struct nw_config *config, const struct nw_tuple *tuple, __u32 hash)
{
	__u32 mask = nw_load(&config->flow_line_mask); // first: the poller doubles it last
	nw_rmb();
	if (nw_load(&config->flows_move)) {
		__u32 index = nw_probe(tuple, hash, mask >> 1);
		if (index != NW_LINE_UNUSED)
			return index;
	}
	return nw_probe(tuple, hash, mask);
}
