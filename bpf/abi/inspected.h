// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the upper bits of a flow entry's `kind`, which describe a flow under TLS rules.
//
// Both entries of an inspected flow have the same bits, and NW_LINE_BY_NAME, so XDP punts every SYN. With
// NW_LINE_AWAITS_HELLO, XDP punts every packet. Releases without TLS rules left these bits at 0.
#pragma once

#include "flow.h"

enum {
	NW_LINE_INSPECTED = 1 << 4,  // TLS rules apply to the flow, or did so when it began.
	NW_LINE_GRANTED = 1 << 5,    // Its verdict used a DNS grant, so only the poller re-evaluates it.
	NW_LINE_NOT_TLS = 1 << 6,    // The check of the server name has seen another protocol.
	NW_LINE_UNREPORTED = 1 << 7, // No rule has allowed it yet, so flow_started was not emitted.
	// TCP without NW_LINE_INSPECTED: the poller checks the Host of each request. Both entries have this
	// bit and NW_LINE_BY_NAME. Each has NW_LINE_AWAITS_HELLO while the poller must see its direction.
	NW_LINE_CHECKS_HOST = NW_LINE_NAME_DENIED,

	NW_LINE_ALLOWED = NW_LINE_INSPECTED | NW_LINE_BY_NAME,
	NW_LINE_HELD = NW_LINE_ALLOWED | NW_LINE_AWAITS_HELLO,
	NW_LINE_RESETTING = NW_LINE_HELD | NW_LINE_NAME_DENIED,
};
