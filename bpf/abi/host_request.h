// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the key of the map `host_requests`: the servers to which unconnected UDP sockets of this host have
// sent. The value is the time until which the server may reply, in nanoseconds of CLOCK_MONOTONIC.
#pragma once

#include "abi/flow.h"

enum { NW_HOST_REQUEST_LIMIT = 4096, NW_HOST_REPLY_TIMEOUT_S = 60 };

struct nw_host_request {
	struct nw_address server;
	__be16 server_port_be;
	__be16 host_port_be;
	__u32 zero;
};
static_assert(sizeof(struct nw_host_request) == 24, "a key has no padding");
