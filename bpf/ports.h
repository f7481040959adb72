// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Finds the data port of an interface. Include it after maps.h.
#pragma once

// Returns NW_PORT_LIMIT if the interface is no data port.
NW_ENV_GLOBAL __u32 nw_search_port(__u32 ifindex)
{
	const struct nw_config *config = nw_env_config();
	for (__u32 i = 0; config && ifindex && i < NW_PORT_LIMIT; i++)
		if (config->port[i].ifindex == ifindex)
			return i;
	return NW_PORT_LIMIT;
}
