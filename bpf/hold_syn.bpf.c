// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Filters the proxy's transparent listeners: a client's SYN goes to a ring instead. The proxy sends it again
// over loopback when the server has accepted.
#include "abi/flow.h"
#include "abi/held_syn.h"

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

enum { NW_RING_BYTES = 1 << 20, NW_TCP_OFFSET_AT = 12, NW_TCP_LEAST_BYTES = 20, NW_KEEP_ALL = -1 };

// clang-format off
struct { __uint(type, BPF_MAP_TYPE_RINGBUF); __uint(max_entries, NW_RING_BYTES); } held_syns SEC(".maps");
// clang-format on

// The packet begins at its TCP header. If the ring is full, the listener answers at once.
SEC("socket")
int nw_hold_syn(struct __sk_buff *packet)
{
	__u8 offset_and_flags[2];
	if (packet->ingress_ifindex == NW_LOOPBACK_IFINDEX ||
	    bpf_skb_load_bytes(packet, NW_TCP_OFFSET_AT, offset_and_flags, sizeof(offset_and_flags)) ||
	    (offset_and_flags[1] & (NW_SEEN_SYN | NW_SEEN_ACK | NW_SEEN_RST | NW_SEEN_FIN)) != NW_SEEN_SYN)
		return NW_KEEP_ALL;
	struct nw_held_syn syn = {};
	__u64 tcp_bytes = offset_and_flags[0] >> 4 << 2;
	__asm__("" : "+r"(tcp_bytes)); // The verifier must see the bounds on this register.
	if (tcp_bytes < NW_TCP_LEAST_BYTES || tcp_bytes > sizeof(syn.tcp) ||
	    bpf_skb_load_bytes(packet, 0, syn.tcp, tcp_bytes) ||
	    bpf_skb_load_bytes_relative(packet, 0, syn.ip, sizeof(syn.ip), BPF_HDR_START_NET))
		return NW_KEEP_ALL;
	return bpf_ringbuf_output(&held_syns, &syn, sizeof(syn), 0) ? NW_KEEP_ALL : 0;
}

char nw_license[] SEC("license") = "Dual BSD/GPL";
