// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The map `host_rules` holds the host services that `config` cannot express: those with a side or source
// networks, DHCP and VRRP.
//
// Each service is in exactly one of the two maps, and a packet passes if either map admits it. An empty
// `host_rules` therefore changes nothing, and a program that does not know this map admits fewer packets,
// never more. neuwerkd writes the inactive bank and then changes `active_bank`.
#pragma once

#include "config.h"

enum {
	NW_HOST_SOURCE_LIMIT = 16, // source networks of one service
	NW_HOST_RULE_LIMIT = 272,  // a service has one rule per source, and VRRP has one more for IGMP
};
static_assert(NW_HOST_RULE_LIMIT == NW_HOST_SERVICE_LIMIT * (NW_HOST_SOURCE_LIMIT + 1), "all services fit");

// A packet has one bit of each group, and a rule must have all three.
enum nw_host_bit {
	NW_HOST_UNICAST = 1,    // to an address of this host
	NW_HOST_GROUP = 2,      // to a broadcast or multicast address
	NW_HOST_IGMP_QUERY = 4, // from a switch
	NW_HOST_REPLY = 8,      // from the rule's port to an unconnected UDP socket

	NW_HOST_IPV4 = 16,
	NW_HOST_IPV6 = 32,

	NW_HOST_SIDE = 256, // shifted left by the enum nw_side of the ingress port
};

// An IPv4 network has the mapped form, and its mask includes the first 96 bits.
struct nw_host_rule {
	__be16 port_be; // 0 for ICMP and VRRP
	__u8 protocol;  // ICMP covers both families
	__u8 zero;
	__u32 admits; // enum nw_host_bit
	struct nw_address source;
	struct nw_address source_mask;
};
static_assert(sizeof(struct nw_host_rule) == 40, "pinned layout");

struct nw_host_bank {
	__u32 rule_count;
	__u32 zero;
	struct nw_host_rule rule[NW_HOST_RULE_LIMIT];
};

struct nw_host_rules {
	__u32 active_bank; // 0 or 1
	__u32 zero;
	struct nw_host_bank bank[2];
} __attribute__((aligned(8)));
static_assert(sizeof(struct nw_host_rules) == 21784, "pinned layout");
