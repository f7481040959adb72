// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Runs only the classifier on the pinned maps. Each run looks up the next packet of a list.
#include "maps.h"
#include "tables.h"

// clang-format off
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1 << 17);
	 __type(key, __u32); __type(value, struct nw_question); } questions SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(max_entries, 1 << 17);
	 __type(key, __u32); __type(value, struct nw_tuple); } tuples SEC(".maps");
// clang-format on

// The frame holds the index of the next lookup, a mask for that index, the root and the result.
SEC("xdp")
int lookup(struct xdp_md *ctx)
{
	// NOLINTNEXTLINE(performance-no-int-to-ptr): the verifier turns these two fields into pointers.
	__u32 *word = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	if (word + 4 > end)
		return XDP_ABORTED;
	const __u32 index = word[0]++ & word[1];
	const struct nw_question *next = nw_env_element(&questions, index);
	const struct nw_tuple *next_tuple = nw_env_element(&tuples, index);
	if (!next || !next_tuple)
		return XDP_ABORTED;
	struct nw_question question = *next;
	const struct nw_tuple tuple = *next_tuple; // The pipeline has it on the stack too.
	const __u32 root = word[2];
	word[3] = root ? nw_classify(&question, root, &tuple) : question.value[0];
	return XDP_DROP;
}

char nw_license[] SEC("license") = "Dual BSD/GPL";
