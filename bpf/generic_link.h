// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Turns the packet of any generic port into an untagged Ethernet frame. Include it after maps.h.
#pragma once

#include "ports.h"

enum {
	NW_HEADERS_BYTES = 256, // The pipeline reads no further, also in an ICMP error with its quote.
	NW_VLAN_ID_MASK = 0xfff,
	NW_PREPARED_SHIFT = 8,
};

// Returns NW_PORT_LIMIT until neuwerkd has published the interface.
NW_ENV __u64 nw_port_of(const struct nw_config *config, __u64 ifindex)
{
	const __u64 hint = config->port_hint[ifindex % NW_PORT_HINTS] % NW_PORT_LIMIT;
	return config->port[hint].ifindex == ifindex ? hint : nw_search_port(ifindex);
}

NW_ENV __u32 nw_ingress_port(const struct __sk_buff *skb)
{
	const struct nw_config *config = nw_env_config();
	return config ? nw_port_of(config, skb->ifindex) : NW_PORT_LIMIT;
}

// Passes a frame on to the port of its VLAN. A frame with a priority tag (VLAN 0) belongs to the untagged
// network (IEEE 802.1Q).
NW_ENV_GLOBAL int nw_handle_tag(struct __sk_buff *skb, __u32 port)
{
	const __u32 vlan_id = skb->vlan_tci & NW_VLAN_ID_MASK;
	if (!vlan_id)
		return bpf_skb_vlan_pop(skb) || skb->vlan_present ? NW_VERDICT_dropped_vlan : NW_UNDECIDED;
	const struct nw_config *config = nw_env_config();
	for (int i = 0; config && i < NW_PORT_LIMIT; i++)
		if (config->trunk_tag[i] == NW_TRUNK_TAG(port, vlan_id))
			return NW_VERDICT_passed_to_kernel;
	return NW_VERDICT_dropped_vlan;
}

// The MACs are zero. The kernel removes the header from a packet for the host or for a layer-3 port.
NW_ENV bool nw_add_ethernet_header(struct __sk_buff *skb)
{
	const __be16 ethertype_be = (__be16)nw_load(&skb->protocol);
	return !bpf_skb_change_head(skb, NW_ETHERNET_BYTES, 0) &&
	       !bpf_skb_store_bytes(skb, __builtin_offsetof(struct nw_wire_ethernet, ethertype_be),
				    &ethertype_be, sizeof(ethertype_be), 0);
}

NW_ENV enum nw_verdict nw_prepare_on_port(struct __sk_buff *skb, const struct nw_config *config, __u64 port)
{
	if (config->port[nw_below_64(port)].flags & NW_PORT_LAYER3 && !nw_add_ethernet_header(skb))
		return NW_VERDICT_dropped_malformed;
	if (skb->vlan_present) {
		const enum nw_verdict verdict = nw_handle_tag(skb, port);
		if (verdict != NW_UNDECIDED)
			return verdict;
	}
	__u32 wanted_bytes = skb->len < NW_HEADERS_BYTES ? skb->len : NW_HEADERS_BYTES;
	if (skb->data_end - (__u64)skb->data < wanted_bytes && bpf_skb_pull_data(skb, wanted_bytes))
		return NW_VERDICT_dropped_malformed;
	return NW_UNDECIDED;
}

// Also makes the headers contiguous. Returns the port, and above NW_PREPARED_SHIFT a verdict. That is
// NW_UNDECIDED if the pipeline can run.
NW_ENV_GLOBAL __u32 nw_prepare_frame(struct __sk_buff *skb)
{
	const struct nw_config *config = nw_env_config();
	const __u64 port = config ? nw_port_of(config, skb->ifindex) : NW_PORT_LIMIT;
	if (port >= NW_PORT_LIMIT)
		return NW_VERDICT_dropped_no_policy << NW_PREPARED_SHIFT;
	return nw_prepare_on_port(skb, config, port) << NW_PREPARED_SHIFT | port;
}
