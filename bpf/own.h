// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Searches among the addresses and services of this host itself. They are calls, so that the verifier walks
// each loop once.
#pragma once

#include "abi/host_rules.h"
#include "abi/ipv6.h"
#include "path/flow.h"
#include "path/parse.h"

// The loads are volatile, or the compiler would keep the address on the stack, which has no space for it.
NW_STEP bool nw_is_rule_source(const struct nw_host_rule *rule, const struct nw_address *address)
{
	__u32 difference = 0;
	for (int i = 0; i < 4; i++) {
		difference |= (nw_load(&address->word_be[i]) & rule->source_mask.word_be[i]) ^
			      rule->source.word_be[i];
		__asm__ __volatile__("" : "+r"(difference)); // clang 19 would put all words on the stack.
	}
	return !difference;
}

// Whether a rule of the map `host_rules` admits a packet of this kind (enum nw_host_bit). `side` is the side
// of the ingress port.
NW_ENV_GLOBAL int nw_matches_host_rule(const struct nw_tuple *tuple, __u32 protocol, __u32 port_be,
				       __u32 side, __u32 kind)
{
	__u32 service = protocol << 16 | port_be, bits = kind | NW_HOST_SIDE << (side & 3);
	const struct nw_host_rules *rules = nw_env_host_rules();
	if (!rules || !tuple)
		return false;
	bits |= nw_is_ipv6_address(&tuple->source) ? NW_HOST_IPV6 : NW_HOST_IPV4;
	const struct nw_host_bank *bank = &rules->bank[nw_load(&rules->active_bank) & 1];
	for (__u32 i = 0; i < NW_HOST_RULE_LIMIT && i < nw_load(&bank->rule_count); i++) {
		const struct nw_host_rule *rule = &bank->rule[i];
		if (((__u32)rule->protocol << 16 | rule->port_be) == service &&
		    (rule->admits & bits) == bits && nw_is_rule_source(rule, &tuple->source))
			return true;
	}
	return false;
}

// Whether the kernel chooses this port for sockets. No service has such a port.
NW_STEP bool nw_is_host_port(__u32 port)
{
	return port >= NW_HOST_PORT_FIRST && port < NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT;
}

NW_STEP bool nw_is_for_ephemeral_udp(const struct nw_tuple *tuple)
{
	return tuple->protocol == NW_PROTOCOL_UDP && nw_is_host_port(NW_HOST16(tuple->destination_port_be));
}

// Whether `config` admits UDP from this remote port to unconnected sockets.
NW_ENV_GLOBAL int nw_is_awaited(const struct nw_tuple *tuple)
{
	const struct nw_config *config = nw_env_config();
	if (!config || !tuple)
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

NW_ENV_GLOBAL int nw_is_host_service(const struct nw_tuple *tuple, __u32 protocol, __u32 port_be, __u32 side)
{
	const struct nw_config *config = nw_env_config();
	for (int i = 0; config && i < NW_HOST_SERVICE_LIMIT; i++)
		if (config->host_service[i].protocol == protocol &&
		    config->host_service[i].port_be == port_be && !config->host_service[i].is_remote)
			return true;
	return nw_matches_host_rule(tuple, protocol, port_be, side, NW_HOST_UNICAST);
}

NW_ENV_GLOBAL int nw_is_own_ipv6(const struct nw_tuple *tuple)
{
	const struct nw_ipv6_config *ipv6 = nw_env_ipv6();
	for (__u32 i = 0; ipv6 && tuple && i < NW_OWN_IPV6_LIMIT && i < ipv6->own_address_count; i++)
		if (nw_same_address(&ipv6->own_address[i], &tuple->destination))
			return true;
	return false;
}

NW_ENV_GLOBAL int nw_is_further_own_ipv4(__be32 address_be)
{
	const struct nw_config *config = nw_env_config();
	for (int i = 0; config && i < NW_MORE_OWN_ADDRESSES &&
			i + NW_FIRST_OWN_ADDRESSES < nw_load(&config->own_address_count);
	     i++)
		if (config->more_own_address_be[i] == address_be)
			return true;
	return false;
}

NW_STEP bool nw_is_own_ipv4(const struct nw_config *config, __be32 address_be)
{
	for (int i = 0; i < NW_FIRST_OWN_ADDRESSES && i < config->own_address_count; i++)
		if (config->own_address_be[i] == address_be)
			return true;
	return config->own_address_count > NW_FIRST_OWN_ADDRESSES && nw_is_further_own_ipv4(address_be);
}

// Whether the destination is an address of this host, in either family.
NW_ENV_GLOBAL int nw_is_for_host(const struct nw_tuple *tuple)
{
	const struct nw_config *config = nw_env_config();
	if (!config || !tuple)
		return false;
	if (nw_is_ipv6_address(&tuple->destination))
		return nw_is_own_ipv6(tuple);
	return nw_is_own_ipv4(config, tuple->destination.word_be[3]);
}
