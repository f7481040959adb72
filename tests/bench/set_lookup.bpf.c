// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Looks up one address per run, in the table of address sets or in the kernel's LPM trie.
#include "maps.h"

struct trie_key {
	__u32 prefix_bits;
	struct nw_address address;
};

// clang-format off
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(max_entries, 1 << 17);
	 __type(key, __u32); __type(value, struct trie_key); } keys SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_LPM_TRIE); __uint(map_flags, BPF_F_NO_PREALLOC); __uint(max_entries, 1 << 21);
	 __type(key, struct trie_key); __type(value, __u32); } trie SEC(".maps");
// clang-format on

// The words of the frame are the next key, a mask for it, and the table (0: none, 1: sets, 2: trie).
// The fourth word counts the hits.
SEC("xdp")
int lookup(struct xdp_md *ctx)
{
	// NOLINTNEXTLINE(performance-no-int-to-ptr): the verifier turns these two fields into pointers.
	__u32 *word = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	const struct trie_key *key = word + 4 > end ? 0 : nw_env_element(&keys, word[0]++ & word[1]);
	if (!key)
		return XDP_ABORTED;
	if (word[2] == 1) {
		const struct nw_set_membership *found = nw_env_sets_of(&key->address);
		word[3] += found && nw_is_member(found, 1);
	} else if (word[2] == 2) {
		const __u32 *found = bpf_map_lookup_elem(&trie, key);
		word[3] += found ? *found : 0;
	} else {
		word[3] += key->prefix_bits != 0;
	}
	return XDP_DROP;
}

char nw_license[] SEC("license") = "Dual BSD/GPL";
