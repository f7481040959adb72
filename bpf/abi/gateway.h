// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the parts of a compiled policy that lie beside its main classifier: rejects, tunnel protocols,
// inbound rules, internal networks and the groups that have their own external addresses.
//
// The map `gateway_policy` has one element for each bank. neuwerkd writes it together with that bank. An
// element counts only if it has the active generation, so a policy that an older release published has none
// of these features. Node indexes are relative to the bank of `policy_nodes`.
#pragma once

#include "families.h"
#include "flow.h"

enum {
	NW_INBOUND_RULE_LIMIT = 1024,
	NW_INTERNAL_NETWORK_LIMIT = 256,
	NW_NAT_RANGE_LIMIT = 4096,
	NW_REJECT_BITS_PER_NODE = 8 * sizeof(struct nw_policy_node),
};

enum nw_gateway_flag {
	NW_GATEWAY_REJECTS = 1 << 0, // `reject_node` is valid.
	NW_GATEWAY_TUNNELS =
		1 << 1, // A rule names ESP or GRE, and no other entry of the classifier allows them.
	NW_GATEWAY_INBOUND = 1 << 2,    // The inbound diagram is valid.
	NW_GATEWAY_ASYMMETRIC = 1 << 3, // A rule has match.asymmetric, and `reject_node` is valid.
};

// The inbound diagram finds one of these in NW_FIELD_SOURCE_PORT, because inbound rules have no source ports.
enum nw_inbound_kind {
	NW_INBOUND_ROUTED = 1,    // The destination is the address of an inside host.
	NW_INBOUND_FORWARDED = 2, // The destination is an external address of this node.
};

// Events name an inbound rule by this group and the rule's index. DNS targets use it with NW_NO_RULE.
#define NW_INBOUND_GROUP NW_TARGET_GROUP
// In place of the index of a decision, the packet pipeline holds this bit and the index of an inbound rule.
#define NW_INBOUND_DECISION 0x80000000u
#define NW_IS_INBOUND_DECISION(decision) ((__u32)((decision)-NW_INBOUND_DECISION) < NW_INBOUND_RULE_LIMIT)

// The target of a port forward. It is zero for a routed inbound rule.
struct nw_forward {
	__be32 address_be;
	__u16 port_offset; // The target port is the public port plus this, modulo 2^16.
	__u16 zero;
};

struct nw_network {
	struct nw_address address, mask;
};

// IPv4 sources in host byte order, after the main classifier has replaced a source by its alias.
struct nw_nat_range {
	__u32 first, last;
	__u32 pool; // index into nw_nat_config.pool, from 1
};

struct nw_gateway_policy {
	__u32 generation;
	__u32 flags; // enum nw_gateway_flag
	// The first node of a bitmap. Bit i % 64 of 64-bit word i / 64 is set if decision i rejects, or
	// allows with match.asymmetric.
	__u32 reject_node;
	// The inbound diagram is a plain one, without sets or aliases. Its references and ranges count nodes
	// from `inbound_node`. A decision reference holds the index of the allowing rule plus 1, or 0.
	__u32 inbound_node;
	__u32 inbound_root;
	struct nw_ranges inbound_sources, inbound_destinations; // They number IPv6 addresses.
	// The classifier allows a packet to one of these networks only by a rule for internal traffic. The
	// count is 0 if the policy has no such rule.
	__u32 internal_count;
	__u32 nat_range_count;
	__u32 zero;
	struct nw_forward forward[NW_INBOUND_RULE_LIMIT];
	struct nw_network internal[NW_INTERNAL_NETWORK_LIMIT];
	struct nw_nat_range nat_range[NW_NAT_RANGE_LIMIT]; // ascending and disjoint
};
static_assert(sizeof(struct nw_gateway_policy) % 8 == 0, "no tail padding");
