// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The search for the line of a flow as a call, where it is not among the first of its probe sequence.
#pragma once

#include "path/flow.h"

// Copies a line that another CPU may be writing.
NW_ENV_GLOBAL int nw_read_line(__u32 index, struct nw_flow_line *line)
{
	const struct nw_flow_line *shared = nw_env_flow_line(index);
	return shared && line ? nw_read_sequenced(shared, line, NW_LINE_WORDS) : NW_READ_busy;
}

// Where the line that serves this tuple lies: an index, or why there is none.
#define NW_LINE_UNUSED 0xffffffffu
#define NW_LINE_BUSY 0xfffffffeu // one that may be it is being written at this moment

// Looks at the lines that a lookup visits behind the first `skipped` ones.
NW_ENV_GLOBAL __u32 nw_search(const struct nw_tuple *tuple, __u32 hash, __u32 skipped)
{
	const struct nw_config *config = nw_env_config();
	if (!config || !tuple)
		return NW_LINE_BUSY;
	struct nw_flow_line line = {};
	__u32 outcome = NW_LINE_UNUSED;
	for (__u32 i = skipped; i < NW_FLOW_PROBE_LINES; i++) {
		__u32 index = (hash + i) & config->flow_line_mask;
		int read = nw_read_line(index, &line);
		if (read == NW_READ_unused)
			return outcome;
		if (read == NW_READ_busy)
			outcome = NW_LINE_BUSY;
		else if (nw_line_matches(&line, tuple, config))
			return index;
	}
	return outcome;
}
