// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the map `nat_config`, which neuwerkd writes from dataplane.nat and dataplane.admission.
//
// A zeroed element means all external addresses, all ports, no fair shares and no limits.
#pragma once

#include <linux/types.h>

enum {
	NW_NAT_POOL_LIMIT = 64,
	// A value of `is_endpoint_independent`: mappings also cover the ports of the other node of a pair.
	NW_MAPPING_SHARED = 2,
};

// The limits are per node. 0 means no limit.
struct nw_admission_limits {
	__u32 has_fair_shares;
	__u32 flows;
	__u32 translated_flows;
	__u32 flows_per_group;
	__u32 flows_per_source;
	__u32 ports_per_source;       // towards one remote endpoint
	__u32 new_flows_per_source_s; // per second
	__u32 new_flows_per_group_s;
};

struct nw_nat_config {
	// Bit i selects nw_config.external[i]. Pool 0 serves the clients outside nw_gateway_policy.nat_range.
	__u8 pool[NW_NAT_POOL_LIMIT];
	__u16 first_port, last_port;   // of the external ports, inclusive
	__u32 is_endpoint_independent; // RFC 4787 REQ-1, for TCP and UDP
	struct nw_admission_limits limits;
};
static_assert(sizeof(struct nw_nat_config) % 8 == 0, "no tail padding");
