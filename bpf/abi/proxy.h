// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the maps that steer connections to neuwerk-proxy.
#pragma once

#include "flow.h"

#include <linux/types.h>

enum {
	NW_HTTP_PORT_LIMIT = 16,
	NW_DNS_LISTENER_LIMIT = 256,
};

struct nw_dns_listener {
	struct nw_address address;
	__u32 port; // host byte order; 0: unused
	__u32 zero;
};

// The only element of the map `proxy_config`. neuwerkd writes it.
struct nw_proxy_config {
	__u32 is_steering;       // 1: the sk_lookup program and the routing rules are installed
	__u32 answers_forbidden; // 1: the poller answers a denied Host with 403
	__be16 http_port_be[NW_HTTP_PORT_LIMIT]; // on which each Host is checked; the first 0 ends the list
	// The policy passes queries to these also where they are not on a data port.
	struct nw_dns_listener dns_listener[NW_DNS_LISTENER_LIMIT];
};
static_assert(sizeof(struct nw_proxy_config) == 6184, "pinned layout");

// The keys of the sockmap `proxy_listeners` for IPv4. Those for IPv6 are one higher. A closed socket leaves
// the map automatically.
enum nw_listener_slot {
	NW_LISTENER_PROXY = 0,
	NW_LISTENER_FALLBACK = 2, // neuwerkd's, which resets each connection
	NW_LISTENER_SLOTS = 4,
};
