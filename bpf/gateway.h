// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Reads the parts of the policy that lie in `gateway_policy`: rejects, tunnel protocols and inbound rules.
#pragma once

#include "tables.h"
#include "inbound.h"
#include "path/exempt.h"

// Returns null unless the policy of this generation has all of `flags`.
NW_STEP const struct nw_gateway_policy *nw_gateway_of(__u32 generation, __u32 flags)
{
	const struct nw_gateway_policy *gateway = nw_env_gateway(generation & 1);
	return gateway && (gateway->flags & flags) == flags && nw_load(&gateway->generation) == generation
		       ? gateway
		       : 0;
}

NW_ENV_GLOBAL int nw_names_tunnels(__u32 generation)
{
	return nw_gateway_of(generation, NW_GATEWAY_TUNNELS) != 0;
}

// `option` is NW_GATEWAY_REJECTS for a decision that denies, and NW_GATEWAY_ASYMMETRIC for one that allows.
NW_ENV_GLOBAL int nw_has_option(__u32 generation, __u64 decision, __u32 option)
{
	const struct nw_gateway_policy *gateway = nw_gateway_of(generation, option);
	const struct nw_config *config = gateway ? nw_env_config() : 0;
	if (!config || decision >= config->policy_decision_limit)
		return false;
	const struct nw_node_words *node = (const struct nw_node_words *)nw_env_policy_node(
		(generation & 1) * config->policy_node_limit + gateway->reject_node +
		(__u32)(decision / NW_REJECT_BITS_PER_NODE));
	return node && node->word[decision / 64 % NW_NODE_WORDS] >> decision % 64 & 1;
}

NW_ENV_GLOBAL int nw_has_internal_rules(__u32 generation)
{
	const struct nw_gateway_policy *gateway = nw_gateway_of(generation, 0);
	return gateway && gateway->internal_count;
}

// Returns whether SNAT hides the inside addresses from this remote host.
NW_ENV_GLOBAL int nw_sees_snat(const struct nw_address *remote)
{
	const struct nw_config *config = nw_env_config();
	return !config || !remote ||
	       (config->snat_mode != NW_SNAT_NONE && !nw_is_ipv6_address(remote) &&
		!nw_is_exempt(config, remote));
}

NW_ENV_GLOBAL __u32 nw_lookup_inbound(struct nw_question *question, const struct nw_address *source,
				      const struct nw_address *destination, __u32 generation)
{
	const struct nw_gateway_policy *gateway = nw_gateway_of(generation, NW_GATEWAY_INBOUND);
	const struct nw_config *config = gateway ? nw_env_config() : 0;
	if (!config || !question || !source || !destination)
		return 0;
	question->value[NW_FIELD_SOURCE] = NW_HOST32(source->word_be[3]);
	question->value[NW_FIELD_DESTINATION] = NW_HOST32(destination->word_be[3]);
	question->first_node = (generation & 1) * config->policy_node_limit + gateway->inbound_node;
	return nw_search_inbound(question, gateway, source, destination);
}

// Returns the index of the inbound rule plus 1, or 0. `service` is the value of NW_FIELD_SERVICE. The
// question lies in the caller's stack frame, because Linux 6.1 has no space for it further down.
NW_STEP __u32 nw_find_inbound_rule(const struct nw_address *source, const struct nw_address *destination,
				   __u32 service, enum nw_inbound_kind kind, __u32 generation)
{
	struct nw_question question = {.value = {0, 0, service, kind}};
	const __u32 rule = nw_lookup_inbound(&question, source, destination, generation);
	return rule && kind == NW_INBOUND_ROUTED && nw_sees_snat(source) ? 0 : rule;
}

// Of ICMP, only an echo request can start a flow.
NW_STEP __u32 nw_service_of(__u8 protocol, __be16 port_be)
{
	return (__u32)protocol << 16 |
	       (nw_is_icmp(protocol) ? nw_echo_request(protocol) << 8 : NW_HOST16(port_be));
}

// `rule` counts from 1.
NW_STEP const struct nw_forward *nw_forward_of(__u32 generation, __u64 rule)
{
	const struct nw_gateway_policy *gateway = nw_gateway_of(generation, NW_GATEWAY_INBOUND);
	return gateway && rule ? &gateway->forward[(rule - 1) % NW_INBOUND_RULE_LIMIT] : 0;
}

NW_ENV_GLOBAL int nw_is_target_blocked(__u32 generation, __u64 rule)
{
	const struct nw_config *config = nw_env_config();
	const struct nw_forward *forward = config && config->has_blocks ? nw_forward_of(generation, rule) : 0;
	if (!forward || !forward->address_be)
		return false;
	const struct nw_address target __attribute__((aligned(8))) = nw_mapped_ipv4(forward->address_be);
	return nw_env_is_blocked(&target, config->has_blocks);
}

// Returns whether a port forward still leads to the inside host and port of the flow.
NW_ENV_GLOBAL int nw_has_same_target(const struct nw_flow_line *line, __u32 generation, __u64 rule)
{
	const struct nw_forward *forward = nw_forward_of(generation, rule);
	return line && forward && forward->address_be == line->inside.word_be[3] &&
	       (__u16)(NW_HOST16(line->external_port_be) + forward->port_offset) ==
		       NW_HOST16(line->inside_port_be);
}

// Returns the index plus 1 of the rule that allows `client` to use an inbound flow, or 0.
NW_STEP __u32 nw_rule_of_inbound_flow(const struct nw_config *config, const struct nw_flow_line *line,
				      const struct nw_address *client, __u32 generation)
{
	const __u64 external = nw_load(&line->external);
	const __u32 service = nw_service_of(line->protocol, line->external_port_be);
	if (external == NW_NOT_TRANSLATED)
		return nw_find_inbound_rule(client, &line->inside, service, NW_INBOUND_ROUTED, generation);
	const __u32 rule = nw_find_inbound_rule(client, &config->external[external % NW_EXTERNAL_LIMIT],
						service, NW_INBOUND_FORWARDED, generation);
	return nw_has_same_target(line, generation, rule) ? rule : 0;
}
