// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the IPv6 additions to `config` and `next_hops`, whose layouts hold only IPv4.
//
// neuwerkd writes the map `ipv6_config`. The poller writes `ipv6_neighbours`: the address of each next hop
// whose `address_be` is 0, under the same index.
#pragma once

#include "flow.h"

enum { NW_OWN_IPV6_LIMIT = 256 }; // addresses on the data ports, link-local and temporary ones included

struct nw_ipv6_config {
	__u32 is_enabled; // a program that is loaded while this is 0 has no code for IPv6
	__u32 own_address_count;
	struct nw_address own_address[NW_OWN_IPV6_LIMIT];
} __attribute__((aligned(8)));
