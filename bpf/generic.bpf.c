// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Runs the packet pipeline as a tc ingress program, which is generic mode.
//
// Unlike the kernel's generic XDP hook, tc sees a VLAN tag that the card has removed, and it can forward a
// merged packet (GRO, virtio) and a packet whose checksum is left to hardware. All ports share one instance.
#define NW_IS_TC 1

#include "maps.h"
#include "abi/version.h"
#include "pipeline.h"
#include "frame_ring.h"
#include "capture.h"
#include "generic_link.h"

#include <linux/pkt_cls.h>

const volatile __u32 nw_abi_version = NW_ABI_VERSION;

// The checksum of a TCP or UDP packet, and the sum of the addresses that SNAT may change.
struct nw_sums {
	__u32 offset; // of the checksum in the frame; 0: the packet has none
	__u32 flags;  // for bpf_l4_csum_replace
	__be16 checksum_be;
	__u16 addresses;
};

static __always_inline struct nw_cursor nw_readable(const struct __sk_buff *skb)
{
	// NOLINTNEXTLINE(performance-no-int-to-ptr): the verifier turns these two fields into pointers.
	struct nw_cursor cursor = {(void *)(long)skb->data, (void *)(long)skb->data_end};
	return cursor;
}

// nw_prepare_frame has made the headers contiguous, so this needs no helper.
static __always_inline struct nw_wire_half *nw_checksum_at(const struct __sk_buff *skb, __u64 offset)
{
	struct nw_cursor cursor = nw_readable(skb);
	cursor.position += offset % NW_HEADERS_BYTES;
	return nw_take_as(nw_wire_half, &cursor);
}

// The result is valid for a packet that the pipeline forwards, which has no options or extension headers.
NW_ENV_GLOBAL int nw_read_sums(struct __sk_buff *skb, struct nw_sums *sums)
{
	struct nw_cursor cursor = nw_readable(skb);
	const struct nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &cursor);
	const struct nw_wire_ipv4 *ip = ethernet ? nw_take_as(nw_wire_ipv4, &cursor) : nullptr;
	if (!sums || !ip)
		return 0;
	__u8 protocol = ip->protocol;
	__u32 offset = NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES;
	if (ethernet->ethertype_be == NW_BE16(NW_ETHERTYPE_IPV6)) {
		protocol = ((const struct nw_wire_ipv6 *)ip)->next_header;
		offset = NW_ETHERNET_BYTES + NW_IPV6_BYTES;
	} else {
		sums->addresses = nw_fold((ip->source_be & 0xffff) + (ip->source_be >> 16) +
					  (ip->destination_be & 0xffff) + (ip->destination_be >> 16));
	}
	if (protocol == NW_PROTOCOL_TCP) {
		offset += __builtin_offsetof(struct nw_wire_tcp, checksum_be);
	} else if (protocol == NW_PROTOCOL_UDP) {
		offset += __builtin_offsetof(struct nw_wire_udp, checksum_be);
		sums->flags = BPF_F_MARK_MANGLED_0;
	} else {
		return 0;
	}
	const struct nw_wire_half *checksum = nw_checksum_at(skb, offset);
	if (checksum) {
		sums->checksum_be = checksum->be;
		sums->offset = offset;
	}
	return 0;
}

// The pipeline updates a checksum as if it were complete. Only the kernel knows whether the field holds just
// the sum of the pseudo header instead. So the old value is put back, and the kernel applies the change in
// two parts: that of the pseudo header, and the rest. Returns false on failure.
NW_ENV_GLOBAL int nw_redo_checksum(struct __sk_buff *skb, const struct nw_sums *before)
{
	struct nw_sums after = {};
	if (!before || !before->offset)
		return true;
	nw_read_sums(skb, &after);
	if (after.checksum_be == before->checksum_be && after.addresses == before->addresses)
		return true;
	__u16 pseudo_change = nw_fold(nw_changed16(before->addresses, after.addresses));
	__u16 other_change =
		nw_fold(nw_changed16(after.checksum_be, before->checksum_be) + (__u16)~pseudo_change);
	struct nw_wire_half *checksum = nw_checksum_at(skb, before->offset);
	if (!checksum)
		return false;
	checksum->be = before->checksum_be;
	return !bpf_l4_csum_replace(skb, before->offset, 0, pseudo_change,
				    before->flags | BPF_F_PSEUDO_HDR) &&
	       !bpf_l4_csum_replace(skb, before->offset, 0, other_change, before->flags);
}

// Does what the verdict says and counts it. Returns the action for tc.
NW_ENV_GLOBAL int nw_finish(struct __sk_buff *skb, __u32 verdict, __u32 egress_port,
			    const struct nw_sums *sums, const struct nw_handoff *handoff)
{
	const struct nw_config *config = nw_env_config();
	int action = TC_ACT_SHOT;
	if (verdict == NW_VERDICT_forwarded_in_xdp) {
		__u32 ifindex = config ? config->port[egress_port % NW_PORT_LIMIT].ifindex : 0;
		if (!ifindex)
			verdict = NW_VERDICT_dropped_no_next_hop;
		else if (!nw_redo_checksum(skb, sums))
			verdict = NW_VERDICT_dropped_malformed;
		else
			action = (int)bpf_redirect(ifindex, 0);
	} else if (verdict == NW_VERDICT_handed_to_poller) {
		action = TC_ACT_STOLEN;
		if (!nw_copy_to_poller(skb, handoff, skb->len, skb->gso_size, nw_ingress_port(skb)))
			verdict = NW_VERDICT_dropped_poller_busy;
	} else if (verdict == NW_VERDICT_passed_to_kernel || verdict == NW_VERDICT_passed_to_proxy) {
		action = TC_ACT_UNSPEC; // Other filters of the port still apply.
	}
	nw_env_count(verdict, skb->len);
	nw_capture_verdict(verdict, egress_port);
	return action;
}

SEC("tc")
int nw_generic(struct __sk_buff *skb)
{
	const __u32 prepared = nw_prepare_frame(skb);
	enum nw_verdict verdict = prepared >> NW_PREPARED_SHIFT;
	if (verdict == NW_VERDICT_passed_to_kernel) // The port of its VLAN counts and captures it.
		return TC_ACT_UNSPEC;
	nw_capture_begin(skb, prepared % NW_PORT_LIMIT);
	if (verdict != NW_UNDECIDED) {
		nw_env_count(verdict, skb->len);
		nw_capture_verdict(verdict, 0);
		nw_capture_end(skb, nullptr);
		return TC_ACT_SHOT;
	}
	struct nw_sums sums = {};
	nw_read_sums(skb, &sums);
	struct nw_cursor frame = nw_readable(skb);
	frame.more_bytes = skb->len - nw_bytes_left(frame);
	struct nw_passage passage;
	passage.context = skb;
	passage.segment_bytes = skb->gso_size;
	verdict = nw_run_pipeline(frame, prepared % NW_PORT_LIMIT, false, 0, &passage);
	struct nw_handoff handoff = nw_handoff_of(&passage);
	const int action = nw_finish(skb, verdict, passage.egress_port, &sums, &handoff);
	nw_capture_end(skb, &passage);
	return action;
}

char nw_license[] SEC("license") = "Dual BSD/GPL";
