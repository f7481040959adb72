// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Evaluates the active policy for the outbound tuple of a flow.
#pragma once

#include "abi/policy.h"
#include "gateway.h"
#include "packet_context.h"
#include "path/decide.h"
#include "tables.h"

enum { NW_WALK_TRIES = 16 }; // Publishing a policy takes milliseconds, and a walk less than a microsecond.

// Returns a decision from the bank of `generation`, or null for NW_NO_DECISION.
NW_STEP const struct nw_decision *nw_decision_of(const struct nw_config *config, __u32 generation,
						 __u32 decision)
{
	if (decision >= config->policy_decision_limit)
		return 0;
	return nw_env_decision(decision + (generation & 1) * config->policy_decision_limit);
}

// Returns NW_INSPECT_ANY_RESOLVER for an audited deny in a group with any_resolver, whose finding needs the
// server name. Only that decision has NW_DECISION_CHECKS_NAME without a grant set.
NW_STEP __u32 nw_audit_inspection(const struct nw_decision *decision)
{
	const __u32 both = NW_DECISION_RAW_DENY | NW_DECISION_CHECKS_NAME;
	__u32 below_zero = (((decision->flags & both) ^ both) | decision->grant_set) - 1;
	__asm__("" : "+r"(below_zero)); // A branch would double the paths for the verifier.
	return below_zero >> 16 & NW_INSPECT_ANY_RESOLVER;
}

// Fails closed: a missing generation, node or decision gives dropped_no_policy. The generation is read once,
// so a packet never sees two policies. With NW_INSPECT_TLS, no rule has decided yet: the packet is allowed,
// and the caller must see to it that the connection is inspected.
NW_STEP enum nw_verdict nw_walk_policy(struct nw_passage *passage, const struct nw_tuple *tuple, __u8 type,
				       __u8 code)
{
	const struct nw_policy_active *active = nw_env_policy_active();
	if (!active)
		return NW_VERDICT_dropped_no_policy;
	__u32 generation = nw_load(&active->generation);
	passage->generation = generation;
	passage->inspection = 0;
	if (!generation)
		return NW_VERDICT_dropped_no_policy;
	if (nw_is_tunnel(tuple->protocol) && !nw_names_tunnels(generation))
		return NW_VERDICT_dropped_protocol;
	__u32 bank = generation & 1;
	struct nw_question question = {
		.first_node = bank * passage->config->policy_node_limit,
		.first_decision = bank * passage->config->policy_decision_limit,
	};
	nw_decide_fields(tuple, type, code, question.value);
	passage->asked_port_be = NW_BE16((__u16)question.value[NW_FIELD_SERVICE]);
	__u32 root = nw_load(&active->root[nw_below_64(bank) & 1]);
	if (NW_REF_FIELD(root) != NW_FIELD_FAMILIES && nw_is_ipv6_address(&tuple->source))
		return NW_VERDICT_dropped_external_source; // The policy has no IPv6 source.
	passage->decision = nw_classify(&question, root, tuple);
	passage->audit = question.audit;
	const struct nw_decision *decision = nw_decision_of(passage->config, generation, passage->decision);
	if (!decision)
		return NW_VERDICT_dropped_no_policy;
	passage->inspection =
		(__u8)(question.inspection | nw_host_inspection(decision) | nw_audit_inspection(decision));
	if (!(question.inspection & NW_INSPECT_TLS) || nw_env_skips_tls(question.inspection))
		return (enum nw_verdict)decision->verdict;
	if (question.inspection & NW_INSPECT_ANY_RESOLVER && decision->verdict != NW_VERDICT_forwarded_in_xdp)
		passage->inspection |= NW_INSPECT_PROXY;
	passage->decision = NW_NO_DECISION;
	return NW_VERDICT_forwarded_in_xdp;
}

// The publisher waits for running XDP programs before it refills a bank, but not for threads in user space.
// Such a thread walks again if the generation has changed.
NW_STEP enum nw_verdict nw_evaluate_policy(struct nw_passage *passage, const struct nw_tuple *tuple,
					   __u8 type, __u8 code)
{
	if (!NW_ENV_POLICY_MAY_MOVE)
		return nw_walk_policy(passage, tuple, type, code);
	for (int i = 0; i < NW_WALK_TRIES; i++) {
		enum nw_verdict verdict = nw_walk_policy(passage, tuple, type, code);
		if (passage->generation == nw_load(&nw_env_policy_active()->generation))
			return verdict;
	}
	return NW_VERDICT_dropped_no_policy;
}
