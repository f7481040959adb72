// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the records that hold_syn.bpf.c writes for the proxy.
#pragma once

#include <linux/types.h>

enum { NW_LOOPBACK_IFINDEX = 1 };

struct nw_held_syn {
	__u8 ip[40];  // the first bytes of the packet
	__u8 tcp[60]; // the header with its options
};
