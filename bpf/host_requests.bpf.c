// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Records the servers to which unconnected UDP sockets of this host send, so that host.h admits their
// replies.
//
// The kernel runs these programs in sendto(2), so forwarded packets cost nothing. They change no packet.
#include "maps.h"
#include "own.h"

enum { NW_PROCEED = 1, NW_NS_PER_S = 1000000000 };

const volatile __u64 nw_namespace_cookie; // The programs also run for the other network namespaces.

static __always_inline int nw_record(struct bpf_sock_addr *ctx, struct nw_address server)
{
	const struct bpf_sock *socket = ctx->sk;
	if (!socket || !nw_is_host_port(socket->src_port) || bpf_get_netns_cookie(ctx) != nw_namespace_cookie)
		return NW_PROCEED;
	const struct nw_host_request request = {server, (__be16)nw_load(&ctx->user_port),
						NW_BE16(socket->src_port)};
	const __u64 until_ns = bpf_ktime_get_ns() + (__u64)NW_HOST_REPLY_TIMEOUT_S * NW_NS_PER_S;
	bpf_map_update_elem(&host_requests, &request, &until_ns, BPF_ANY);
	return NW_PROCEED;
}

SEC("cgroup/sendmsg4")
int nw_request_ipv4(struct bpf_sock_addr *ctx)
{
	return nw_record(ctx,
			 (struct nw_address){{0, 0, __builtin_bswap32(0xffff), nw_load(&ctx->user_ip4)}});
}

SEC("cgroup/sendmsg6")
int nw_request_ipv6(struct bpf_sock_addr *ctx)
{
	return nw_record(ctx, (struct nw_address){{nw_load(&ctx->user_ip6[0]), nw_load(&ctx->user_ip6[1]),
						   nw_load(&ctx->user_ip6[2]), nw_load(&ctx->user_ip6[3])}});
}

char nw_license[] SEC("license") = "Dual BSD/GPL";
