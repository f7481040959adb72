// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The environment of the corridor in the kernel: every map, and the nw_env_* functions over them.
//
// Sizes given here are placeholders: the loader (userspace/dataplane/corridor.cpp) sets the real ones before
// it creates the maps. All but xsks_map are shared by the programs of all ports and pinned under their own
// name.
#pragma once

#include "abi/block.h"
#include "abi/config.h"
#include "abi/denial.h"
#include "abi/event.h"
#include "abi/flow.h"
#include "abi/flow_tag.h"
#include "abi/frame_ring.h"
#include "abi/gateway.h"
#include "abi/grant.h"
#include "abi/host_request.h"
#include "abi/host_rules.h"
#include "abi/ipv6.h"
#include "abi/nat.h"
#include "abi/policy.h"
#include "abi/proxy.h"
#include "abi/slow_path.h"
#include "abi/verdict.h"
#include "host_socket.h"
#include "path/address_set.h"
#include "path/grant.h"
#include "path/limit.h"
#include "path/parse.h"
#include "path/track.h"

#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>

// clang-format off
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_config); } config SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_policy_active); } policy_active SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 2);
	 __type(key, __u32); __type(value, struct nw_policy_node); } policy_nodes SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 2);
	 __type(key, __u32); __type(value, struct nw_decision); } policy_decisions SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 2);
	 __type(key, __u32); __type(value, struct nw_flow_line); } flow_table SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS); __uint(max_entries, NW_FLOW_SEGMENTS);
	 __type(key, __u32); __array(values, __typeof__(flow_table)); } flow_segments SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE);
	 __uint(max_entries, NW_TAG_HEADER_WORDS + NW_TAGGED_SLOTS / NW_TAGS_PER_WORD);
	 __type(key, __u32); __type(value, __u64); } flow_tags SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, NW_NEXT_HOP_LIMIT);
	 __type(key, __u32); __type(value, struct nw_next_hop); } next_hops SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_DEVMAP); __uint(max_entries, NW_NATIVE_PORT_LIMIT);
	 __type(key, __u32); __type(value, struct bpf_devmap_val); } tx_ports SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY); __uint(max_entries, NW_VERDICT_ROOM);
	 __type(key, __u32); __type(value, struct nw_verdict_count); } verdicts SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, NW_VERDICT_ROOM);
	 __type(key, __u32); __type(value, struct nw_verdict_count); } poller_verdicts SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY); __uint(max_entries, NW_BUCKET_ROOM);
	 __type(key, __u32); __type(value, __u64); } buckets SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, NW_DENIAL_SETS);
	 __type(key, __u32); __type(value, struct nw_denial_set); } denials SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_LPM_TRIE); __uint(map_flags, BPF_F_NO_PREALLOC); __uint(max_entries, NW_BLOCK_ROOM);
	 __type(key, struct nw_block_key); __type(value, __u64); } blocks SEC(".maps");
struct nw_set_array { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE | BPF_F_INNER_MAP);
	 __uint(max_entries, 1); __uint(key_size, sizeof(__u32)); __uint(value_size, sizeof(union nw_set_node)); };
struct { __uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS); __uint(max_entries, 1);
	 __type(key, __u32); __array(values, struct nw_set_array); } address_sets SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 2 * NW_GRANT_SLOTS);
	 __type(key, __u32); __type(value, __u64); } grants SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_ipv6_config); } ipv6_config SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, NW_NEXT_HOP_LIMIT);
	 __type(key, __u32); __type(value, struct nw_address); } ipv6_neighbours SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_host_rules); } host_rules SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_LRU_HASH); __uint(max_entries, NW_HOST_REQUEST_LIMIT);
	 __type(key, struct nw_host_request); __type(value, __u64); } host_requests SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 2);
	 __type(key, __u32); __type(value, struct nw_gateway_policy); } gateway_policy SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_nat_config); } nat_config SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_slow_path); } slow_path SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(map_flags, BPF_F_MMAPABLE); __uint(max_entries, 1);
	 __type(key, __u32); __type(value, struct nw_proxy_config); } proxy_config SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_RINGBUF); __uint(max_entries, 1 << 20); } events SEC(".maps");
struct { __uint(type, BPF_MAP_TYPE_RINGBUF); __uint(max_entries, NW_FRAME_RING_BYTES); } frames SEC(".maps");
struct nw_frame_ring { __uint(type, BPF_MAP_TYPE_RINGBUF); __uint(max_entries, 4096); };
struct { __uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS); __uint(max_entries, NW_RING_SLOT(NW_WORKER_LIMIT, 0));
	 __type(key, __u32); __array(values, struct nw_frame_ring); } frame_rings SEC(".maps");
// One per port: its key is the queue alone. The name is libxdp's convention.
struct { __uint(type, BPF_MAP_TYPE_XSKMAP); __uint(max_entries, NW_QUEUE_LIMIT);
	 __type(key, __u32); __type(value, __u32); } xsks_map SEC(".maps");
// clang-format on

#define NW_ENV static __always_inline
#define NW_ENV_CALL static __attribute__((noinline)) // a real call: the verifier walks it once per call site
// A call that the verifier walks once, whoever calls: a loop that stands in one costs no time at each load.
// It is given numbers and plain memory, and looks at pointers before it follows them.
#define NW_ENV_GLOBAL __attribute__((noinline))
#define NW_ENV_POLICY_MAY_MOVE 0 // membarrier(2) waits for this run

enum { NW_ENV_OPTION_STEPS = 1 }; // each one multiplies what the verifier walks

NW_ENV void *nw_env_element(void *map, __u32 index)
{
	return bpf_map_lookup_elem(map, &index);
}

NW_ENV const struct nw_config *nw_env_config(void)
{
	return nw_env_element(&config, 0);
}

const volatile bool nw_has_ipv6 = true; // where this is false, the verifier never meets that path

#define NW_ENV_HAS_IPV6 nw_has_ipv6

const volatile __u64 nw_identity; // of the object and its maps; the loader compares it

// None: IPv6 is not forwarded.
NW_ENV const struct nw_ipv6_config *nw_env_ipv6(void)
{
	return nw_has_ipv6 ? nw_env_element(&ipv6_config, 0) : 0;
}

NW_ENV const struct nw_host_rules *nw_env_host_rules(void)
{
	return nw_env_element(&host_rules, 0);
}

NW_ENV const struct nw_proxy_config *nw_env_proxy(void)
{
	return nw_env_element(&proxy_config, 0);
}

NW_ENV const struct nw_gateway_policy *nw_env_gateway(__u32 bank)
{
	return nw_env_element(&gateway_policy, bank);
}

NW_ENV const struct nw_nat_config *nw_env_nat(void)
{
	return nw_env_element(&nat_config, 0);
}

NW_ENV struct nw_slow_path *nw_env_slow_path(void)
{
	return nw_env_element(&slow_path, 0);
}

NW_ENV const struct nw_policy_active *nw_env_policy_active(void)
{
	return nw_env_element(&policy_active, 0);
}

NW_ENV const struct nw_policy_node *nw_env_policy_node(__u32 index)
{
	return nw_env_element(&policy_nodes, index);
}

NW_ENV const struct nw_decision *nw_env_decision(__u32 index)
{
	return nw_env_element(&policy_decisions, index);
}

NW_ENV const __u64 *nw_env_grant(__u32 index)
{
	return nw_env_element(&grants, index);
}

// XDP knows no names.
NW_ENV bool nw_env_takes_grant(__u64 word, __u32 first_slot)
{
	return true;
}

NW_ENV __u32 nw_env_first_match(__u32 first, __u32 granted, __u32 end, __u64 key, __u32 first_slot)
{
	(void)first, (void)end, (void)key, (void)first_slot;
	return granted;
}

NW_ENV bool nw_env_skips_tls(__u32 inspection)
{
	(void)inspection;
	return false;
}

const volatile __u32 nw_segment_bits; // a segment of the flow table has 2^n lines

NW_ENV struct nw_flow_line *nw_env_flow_line(__u32 index)
{
	__u32 key = index >> nw_segment_bits;
	void *segment = bpf_map_lookup_elem(&flow_segments, &key);
	key = index & ((1u << nw_segment_bits) - 1);
	return segment ? bpf_map_lookup_elem(segment, &key) : 0;
}

// Returns the entry for a hash. A table that has not grown is read without the lookup of its segment.
NW_ENV struct nw_flow_line *nw_env_hashed_line(__u32 hash, __u32 mask)
{
	return mask >> nw_segment_bits ? nw_env_flow_line(hash & mask)
				       : nw_env_element(&flow_table, hash & mask);
}

NW_ENV __u8 nw_env_flow_tag(__u32 slot)
{
	const __u64 *word = nw_env_element(&flow_tags, NW_TAG_HEADER_WORDS + slot / NW_TAGS_PER_WORD);
	return word ? nw_load((const __u8 *)word + slot % NW_TAGS_PER_WORD) : NW_TAG_UNKNOWN;
}

NW_ENV const struct nw_next_hop *nw_env_next_hop(__u32 index)
{
	return nw_env_element(&next_hops, index);
}

NW_ENV __u64 *nw_env_bucket(enum nw_bucket_use use)
{
	return nw_env_element(&buckets, use);
}

// Of this CPU's row; none where the map has fewer rows.
NW_ENV struct nw_denial_set *nw_env_denial_set(__u32 index)
{
	return nw_env_element(&denials, bpf_get_smp_processor_id() * NW_DENIAL_SETS + index);
}

NW_ENV __u64 nw_env_now_ns(void)
{
	return bpf_ktime_get_ns();
}

// Of the last timer interrupt: cheap, and fine enough for ticks.
NW_ENV __u64 nw_env_now_coarse_ns(void)
{
	return bpf_ktime_get_coarse_ns();
}

// Returns the index of the membership record of an address in `nodes`, or NW_SET_NONE.
NW_ENV __u32 nw_env_search_sets(void *nodes, const struct nw_address *address, bool is_ipv6)
{
	const union nw_set_node *node = nw_env_element(nodes, 0);
	if (!node)
		return NW_SET_NONE;
	__u32 ref = nw_set_root(node, is_ipv6);
#pragma nounroll
	for (int i = 0; i < NW_SET_LEVEL_LIMIT && ref & NW_SET_BRANCH; i++) {
		node = nw_env_element(nodes, ref - NW_SET_BRANCH);
		if (!node)
			return NW_SET_NONE;
		ref = nw_set_child(node, address, is_ipv6);
	}
	return ref;
}

// This is a call, so that the verifier checks the loop of the caller only once.
NW_ENV_GLOBAL __u32 nw_find_membership(const struct nw_address *address)
{
	void *nodes = address ? nw_env_element(&address_sets, 0) : 0;
	return nodes ? nw_env_search_sets(nodes, address, nw_has_ipv6 && nw_is_ipv6_address(address))
		     : NW_SET_NONE;
}

// Returns the sets that contain an address, or null if none does. If the array grows meanwhile, the record
// keeps its index.
NW_ENV const struct nw_set_membership *nw_env_sets_of(const struct nw_address *address)
{
	__u32 ref = nw_find_membership(address);
	void *nodes = ref == NW_SET_NONE ? 0 : nw_env_element(&address_sets, 0);
	return nodes ? nw_env_element(nodes, ref) : 0;
}

// `source` is an nw_block_source.
NW_ENV_GLOBAL int nw_env_is_blocked(const struct nw_address *address, __u32 source)
{
	if (!address)
		return false;
	bool is_ipv6 = nw_has_ipv6 && nw_is_ipv6_address(address);
	if (source == NW_BLOCKS_IN_SET) {
		void *nodes = nw_env_element(&address_sets, 0);
		__u32 ref = nodes ? nw_env_search_sets(nodes, address, is_ipv6) : NW_SET_NONE;
		const struct nw_set_membership *membership =
			ref == NW_SET_NONE ? 0 : nw_env_element(nodes, ref);
		return membership && membership->blocked_until_ns > nw_env_now_coarse_ns();
	}
	struct nw_block_key key = {32, address->word_be[3]};
	const __u64 *until_ns = is_ipv6 ? 0 : bpf_map_lookup_elem(&blocks, &key);
	return until_ns && *until_ns > nw_env_now_coarse_ns();
}

// The jiffy in which any CPU has last read the clock, and what it showed.
static volatile struct {
	__u64 jiffy, now_ns;
} nw_last_clock;

// The coarse clock, read once in a jiffy. The verifier turns bpf_jiffies64 into a load, so this costs no
// call.
NW_ENV __u64 nw_env_jiffy_ns(void)
{
	const __u64 jiffy = bpf_jiffies64();
	if (__builtin_expect(jiffy != nw_last_clock.jiffy, 0)) {
		nw_last_clock.now_ns = nw_env_now_coarse_ns();
		nw_publish(&nw_last_clock.jiffy, jiffy);
	}
	nw_rmb();
	return nw_last_clock.now_ns;
}

// A full ring loses the event; verdict counters do not depend on it.
NW_ENV void nw_env_emit(const struct nw_event *event)
{
	bpf_ringbuf_output(&events, (void *)event, sizeof(*event), 0);
}

// Not every kernel lets XDP programs ask for sockets: where this is false, the verifier never meets the
// calls.
const volatile bool nw_has_sockets;

NW_ENV enum nw_host_socket nw_tcp_socket(void *context, struct bpf_sock_tuple *wanted, __u32 bytes)
{
	struct bpf_sock *socket = bpf_skc_lookup_tcp(context, wanted, bytes, BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return NW_HOST_SOCKET_NONE;
	const bool listens = socket->state == BPF_TCP_LISTEN, is_bound = socket->bound_dev_if != 0;
	bpf_sk_release(socket);
	return listens ? NW_HOST_SOCKET_OPEN : is_bound ? NW_HOST_SOCKET_BOUND : NW_HOST_SOCKET_CONNECTED;
}

NW_ENV enum nw_host_socket nw_udp_socket(void *context, struct bpf_sock_tuple *wanted, __u32 bytes)
{
	struct bpf_sock *socket = bpf_sk_lookup_udp(context, wanted, bytes, BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return NW_HOST_SOCKET_NONE;
	bool has_remote = socket->dst_port != 0; // then it is this one: the kernel compared it
	bpf_sk_release(socket);
	return has_remote ? NW_HOST_SOCKET_CONNECTED : NW_HOST_SOCKET_OPEN;
}

// The socket of this network namespace that a packet of this tuple would come to. `context` is the program's.
NW_ENV enum nw_host_socket nw_env_host_socket(void *context, const struct nw_tuple *tuple)
{
	if (!nw_has_sockets)
		return NW_HOST_SOCKET_NONE;
	struct bpf_sock_tuple wanted = {.ipv4 = {.saddr = tuple->source.word_be[3],
						 .daddr = tuple->destination.word_be[3],
						 .sport = tuple->source_port_be,
						 .dport = tuple->destination_port_be}};
	__u32 bytes = sizeof(wanted.ipv4);
	if (nw_has_ipv6 && nw_is_ipv6_address(&tuple->destination)) {
		bytes = sizeof(wanted.ipv6);
		__builtin_memcpy(&wanted.ipv6, tuple, sizeof(wanted.ipv6)); // it begins as a tuple does
	}
	if (tuple->protocol == NW_PROTOCOL_TCP)
		return nw_tcp_socket(context, &wanted, bytes);
	return tuple->protocol == NW_PROTOCOL_UDP ? nw_udp_socket(context, &wanted, bytes)
						  : NW_HOST_SOCKET_NONE;
}

// Whether an unconnected UDP socket of this host has recently sent to the source of this tuple.
NW_ENV_GLOBAL int nw_env_is_requested(const struct nw_tuple *tuple)
{
	if (!tuple)
		return false;
	const struct nw_host_request request = {tuple->source, tuple->source_port_be,
						tuple->destination_port_be};
	const __u64 *until_ns = bpf_map_lookup_elem(&host_requests, &request);
	return until_ns && bpf_ktime_get_ns() < *until_ns;
}

#if NW_IS_TC
enum { NW_MERGED_DATAGRAM_LIMIT = 128 }; // UDP_MAX_SEGMENTS of Linux

// Returns whether a datagram of a merged UDP packet may have the long header of QUIC.
NW_ENV_GLOBAL int nw_env_has_long_header(struct __sk_buff *skb, __u32 payload_offset)
{
#pragma nounroll
	for (int i = 0; i < NW_MERGED_DATAGRAM_LIMIT; i++, payload_offset += skb->gso_size) {
		__u8 first;
		if (payload_offset >= skb->len)
			return false;
		if (bpf_skb_load_bytes(skb, payload_offset, &first, 1) || first & NW_QUIC_LONG_HEADER)
			return true;
	}
	return payload_offset < skb->len;
}
#endif

NW_ENV void nw_env_count(enum nw_verdict verdict, __u64 bytes)
{
	struct nw_verdict_count *count = nw_env_element(&verdicts, verdict);
	if (!count)
		return;
	count->packets++;
	count->bytes += bytes;
}
