// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Searches among the addresses and services of this host itself. They are calls, so that the verifier walks
// each loop once.
#pragma once

#include "abi/ipv6.h"
#include "path/flow.h"
#include "path/packet.h"

// Whether UDP from this remote port is let in to sockets that name no remote: only to a port that the kernel
// chose for them, which no service has.
NW_ENV_GLOBAL int nw_is_awaited(const struct nw_tuple *tuple)
{
	const struct nw_config *config = nw_env_config();
	if (!config || !tuple)
		return false;
	__u32 port = NW_HOST16(tuple->destination_port_be);
	if (tuple->protocol != NW_PROTOCOL_UDP || port < NW_HOST_PORT_FIRST ||
	    port >= NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT)
		return false;
	for (int i = 0; i < NW_HOST_SERVICE_LIMIT; i++)
		if (config->host_service[i].is_remote &&
		    config->host_service[i].protocol == NW_PROTOCOL_UDP &&
		    config->host_service[i].port_be == tuple->source_port_be)
			return true;
	return false;
}

NW_ENV_GLOBAL int nw_is_for_external(const struct nw_tuple *tuple)
{
	const struct nw_config *config = nw_env_config();
	for (int i = 0; config && tuple && i < NW_EXTERNAL_LIMIT && i < config->external_count; i++)
		if (nw_same_address(&config->external[i], &tuple->destination))
			return true;
	return false;
}

NW_ENV_GLOBAL int nw_is_host_service(__u32 protocol, __u32 port_be)
{
	const struct nw_config *config = nw_env_config();
	for (int i = 0; config && i < NW_HOST_SERVICE_LIMIT; i++)
		if (config->host_service[i].protocol == protocol &&
		    config->host_service[i].port_be == port_be && !config->host_service[i].is_remote)
			return true;
	return false;
}

NW_ENV_GLOBAL int nw_is_own_ipv6(const struct nw_tuple *tuple)
{
	const struct nw_ipv6_config *ipv6 = nw_env_ipv6();
	for (__u32 i = 0; ipv6 && tuple && i < NW_OWN_IPV6_LIMIT && i < ipv6->own_address_count; i++)
		if (nw_same_address(&ipv6->own_address[i], &tuple->destination))
			return true;
	return false;
}
