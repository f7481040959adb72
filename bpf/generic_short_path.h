// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Runs short_hit.h on a socket buffer. It takes untagged Ethernet frames whose headers are contiguous.
#pragma once

#include "generic_checksum.h"
#include "short_hit.h"

#include <linux/pkt_cls.h>

// Returns the action for a rewritten packet, and counts its verdict.
NW_STEP int nw_send_plain(struct __sk_buff *skb, const struct nw_plain *plain, __u64 port,
			  const struct nw_sums *sums)
{
	const __u32 ifindex = plain->config->port[port % NW_PORT_LIMIT].ifindex;
	if (nw_rarely(!ifindex)) {
		nw_env_count(NW_VERDICT_dropped_no_next_hop, skb->len);
		return TC_ACT_SHOT;
	}
	if (plain->is_ipv6) {
		nw_correct_for_hop_limit(skb);
	} else if (nw_rarely(!nw_correct_checksum(skb, sums, nw_sum_of_addresses(nw_read_plain(plain).ip)))) {
		nw_env_count(NW_VERDICT_dropped_malformed, skb->len);
		return TC_ACT_SHOT;
	}
	nw_env_count(NW_VERDICT_forwarded_in_xdp, skb->len);
	return (int)bpf_redirect(ifindex, 0);
}

NW_STEP int nw_run_short_path(struct __sk_buff *skb, const struct nw_plain *plain)
{
	struct nw_cursor rest = {nw_plain_ports(plain), plain->frame.end};
	if (nw_rarely(rest.position + NW_UDP_BYTES > rest.end))
		return NW_SHORT_DECLINED;
	const struct nw_packet packet = nw_read_plain(plain);
	if (!nw_is_plain(&packet))
		return NW_SHORT_DECLINED;
	struct nw_sums sums = {.offset = NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES,
			       .addresses = plain->is_ipv6 ? 0 : nw_sum_of_addresses(packet.ip)};
	if (packet.tuple.protocol == NW_PROTOCOL_TCP) {
		const struct nw_wire_tcp *tcp = nw_take_as(nw_wire_tcp, &rest);
		if (nw_rarely(!tcp || tcp->flags & (NW_SEEN_SYN | NW_SEEN_FIN | NW_SEEN_RST)))
			return NW_SHORT_DECLINED;
		sums.offset += __builtin_offsetof(struct nw_wire_tcp, checksum_be);
		sums.checksum_be = nw_load(&tcp->checksum_be);
	} else {
		sums.offset += __builtin_offsetof(struct nw_wire_udp, checksum_be);
		sums.checksum_be = ((const struct nw_wire_udp *)rest.position)->checksum_be;
		sums.flags = BPF_F_MARK_MANGLED_0;
	}
	struct nw_entry_view entry = {};
	if (nw_rarely(nw_find_in_place(plain, nw_flow_hash(&packet.tuple, plain->config->hash_seed),
				       &entry) != NW_READ_stable))
		return NW_SHORT_DECLINED;
	const int port = nw_handle_short_hit(plain, entry);
	return nw_rarely(port == NW_SHORT_DECLINED) ? NW_SHORT_DECLINED
						    : nw_send_plain(skb, plain, port, &sums);
}

// Returns the action for tc, or NW_SHORT_DECLINED.
NW_STEP int nw_try_short_path(struct __sk_buff *skb)
{
	const struct nw_config *config = nw_env_config();
	const __u64 port = config ? nw_port_of(config, skb->ifindex) : NW_PORT_LIMIT;
	if (nw_rarely(port >= NW_PORT_LIMIT || skb->vlan_present))
		return NW_SHORT_DECLINED;
	struct nw_plain plain = {nw_readable(skb), skb->len, false, config, &config->port[nw_below_64(port)],
				 skb->gso_size};
	const struct nw_wire_ethernet *ethernet = (void *)plain.frame.position;
	if (nw_rarely(plain.port->flags & NW_PORT_LAYER3 ||
		      nw_plain_ports(&plain) + NW_UDP_BYTES > plain.frame.end))
		return NW_SHORT_DECLINED;
	if (!nw_rarely(ethernet->ethertype_be != NW_BE16(NW_ETHERTYPE_IPV4)))
		return nw_run_short_path(skb, &plain);
	plain.is_ipv6 = true;
	if (nw_has_ipv6 && ethernet->ethertype_be == NW_BE16(NW_ETHERTYPE_IPV6))
		return nw_run_short_path(skb, &plain);
	return NW_SHORT_DECLINED;
}
