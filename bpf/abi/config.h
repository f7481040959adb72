// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// What the appliance is told about itself: ports, own addresses, SNAT, limits; and where packets leave.
//
// neuwerkd writes `config`, but for the words by which the poller lets the flow table grow; the poller alone
// writes `next_hops`. Both maps are pinned and mmapable.
#pragma once

#include "flow.h"

#include <linux/types.h>

enum {
	NW_PORT_LIMIT = 64,       // data ports of one appliance
	NW_NATIVE_PORT_LIMIT = 8, // More ports need generic mode.
	NW_PORT_HINTS = 256,
	NW_OWN_ADDRESS_LIMIT = 192, // IPv4 addresses on the data ports, SNAT addresses included
	NW_FIRST_OWN_ADDRESSES = 16,
	NW_MORE_OWN_ADDRESSES = 176,
	NW_EXEMPT_LIMIT = 64,  // networks without NAT
	NW_EXTERNAL_LIMIT = 8, // SNAT addresses
	NW_HOST_SERVICE_LIMIT = 16,
	NW_NEXT_HOP_LIMIT = 65536,
	// Ports from which this host itself speaks (net.ipv4.ip_local_port_range) and SNAT never does, so
	// that an answer belongs to one of the two. Below the ranges that common systems choose from: clients
	// keep theirs.
	NW_HOST_PORT_FIRST = 28672,
	NW_HOST_PORT_COUNT = 4096,
	NW_MTU_MAX_BYTES = 9216, // layer 3
	// Layer 3. What a 4096-byte AF_XDP buffer holds beside its own header and the headrooms of DPDK and
	// XDP. Larger frames reach the poller through abi/frame_ring.h.
	NW_XSK_MTU_MAX_BYTES = 3442,
	NW_QUEUE_LIMIT = 64, // receive queues of one port
};

enum nw_side {
	NW_SIDE_UNUSED,
	NW_SIDE_INSIDE,  // packets from here are judged by policy
	NW_SIDE_OUTSIDE, // packets from here need a flow
	NW_SIDE_BOTH,    // one-arm: judged by address alone
};

enum nw_port_flag {
	NW_PORT_GENERIC = 1 << 0,   // the port has the tc program, and the poller binds no AF_XDP socket
	NW_PORT_ZERO_COPY = 1 << 1, // the poller's AF_XDP sockets may use zero copy
	NW_PORT_LAYER3 = 1 << 2,    // no Ethernet header and no neighbours; the MAC is zero
};

struct nw_port {
	__u32 ifindex;
	__u16 mtu_bytes; // layer 3
	__u16 zone;
	__u8 side;          // enum nw_side
	__u8 meets_partial; // 1: checksums may be undone, see path/partial.h
	__u8 flags;         // enum nw_port_flag
	__u8 native_failed; // 1: native mode failed with this ifindex and MTU, so a restart does not try it
	__u8 mac[6];
	__u8 foreign_externals; // Bit i: nw_config.external[i] belongs to another uplink.
	__u8 is_untranslated;   // 1: clients keep their addresses on this uplink
};
static_assert(sizeof(struct nw_port) == 20, "pinned layout");

struct nw_host_service {
	__be16 port_be;
	__u8 protocol; // IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP (echo; port 0), or 0: unused slot
	// 1: no service of this host. The port is the remote's, which answers to sockets that name no remote.
	__u8 is_remote;
};

enum nw_snat_mode {
	NW_SNAT_NONE,   // a router with state: addresses and ports stay
	NW_SNAT_AUTO,   // the addresses are those of the outside port; without one, nothing leaves
	NW_SNAT_STATIC, // external[0] is configured
};

// Idle time after which a flow in this state ends. Unit: seconds, 1 to 28800 (last_seen_ticks wraps at 18 h).
struct nw_timeouts {
	__u32 tcp_established_s; // also half-closed: one FIN seen (RFC 5382 REQ-5: at least 2 h 4 min)
	__u32 tcp_half_open_s;   // SYN seen, no SYN-ACK
	__u32 tcp_transitory_s;  // SYN-ACK seen, handshake not finished
	__u32 tcp_closing_s;     // both FINs seen, or refused; reserves the port as long, unless it is needed
	__u32 udp_s;             // RFC 4787 REQ-5
	__u32 udp_dns_s;         // UDP to remote port 53
	__u32 icmp_s;            // RFC 5508 REQ-2
	__u32 zero;
};

struct nw_ipv4_network {
	__be32 address_be, mask_be;
};

// Identifies a VLAN by the index of the port that carries it.
#define NW_TRUNK_TAG(parent, vlan_id) ((__u32)(parent) << 16 | (vlan_id))

struct nw_config {
	__u32 abi_version;    // first in every version: others read it
	__u32 flow_line_mask; // lines in the table - 1; a power of two, which the poller doubles
	__u64 hash_seed;      // random per table, so that nobody can aim at one probe sequence
	// Token buckets of path/limit.h, per CPU. Time per token, and time that an idle bucket saves up.
	__u32 miss_interval_ns; // first packets handed to the poller
	__u32 miss_burst_ns;
	__u32 event_interval_ns; // denied and audited packets reported; the rest is only counted
	__u32 event_burst_ns;
	__u32 policy_node_limit; // nodes and decisions in one half
	__u32 policy_decision_limit;
	__u8 snat_mode; // enum nw_snat_mode
	__u8 own_address_count;
	__u8 external_count;
	__u8 port_count;
	__u8 has_blocks; // enum nw_block_source
	// The poller wants 2^n lines, neuwerkd has made 2^n (abi/flow.h). 0: nobody has said.
	__u8 flow_bits_wanted;
	__u8 flow_bits_made;
	__u8 flows_move; // 1: a line may still lie where half the mask put it
	struct nw_timeouts timeouts;
	__be32 own_address_be[NW_FIRST_OWN_ADDRESSES];
	struct nw_address external[NW_EXTERNAL_LIMIT];
	struct nw_host_service host_service[NW_HOST_SERVICE_LIMIT];
	struct nw_port port[NW_PORT_LIMIT]; // Version 1 ends after eight.
	__u8 port_hint[NW_PORT_HINTS];      // by ifindex modulo their number: the port that probably has it
	__u32 trunk_tag[NW_PORT_LIMIT];     // NW_TRUNK_TAG of a VLAN whose parent is a data port, or 0
	__be32 more_own_address_be[NW_MORE_OWN_ADDRESSES];
	__u32 exempt_count;
	// Bit i: external[i] is one of several addresses of an uplink with `snat: auto`. The next hop selects
	// one.
	__u32 externals_by_next_hop;
	struct nw_ipv4_network exempt[NW_EXEMPT_LIMIT];
};
static_assert(NW_FIRST_OWN_ADDRESSES + NW_MORE_OWN_ADDRESSES == NW_OWN_ADDRESS_LIMIT,
	      "two parts of one list");
static_assert(sizeof(struct nw_config) % 8 == 0, "no tail padding");

// Index 0 is never valid. Read under `sequence` as flow lines are (odd: being written).
struct nw_next_hop {
	__u32 sequence;
	__u8 destination_mac[6];
	__u8 source_mac[6];
	__u16 mtu_bytes; // layer 3; 0: unresolved, packets that need it are dropped
	__u8 port;       // index into nw_config.port and into the devmap `tx_ports`
	__u8 zero;
	// Who the neighbour is, for the poller that takes over after a restart. XDP does not look at these.
	__be32 address_be;
	__u32 ifindex;
	__u32 zero2;
} __attribute__((aligned(8)));
static_assert(sizeof(struct nw_next_hop) == 32, "two per cache line");
enum { NW_NEXT_HOP_WORDS = sizeof(struct nw_next_hop) / 8 };
