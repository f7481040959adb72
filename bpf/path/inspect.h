// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Derives from the flags of a decision what must be read of a TCP connection.
#pragma once

#include "abi/policy.h"
#include "abi/verdict.h"
#include "path/packet.h"

// Returns whether a decision behind a link comes before the trees of a forest. `order` is 0 in a diagram.
NW_STEP bool nw_precedes(const struct nw_decision *decision, __u32 order)
{
	return decision && (!order || decision->audit_rule < order);
}

// Returns whether a decision behind a link applies to every address, because it needs no grant.
NW_STEP bool nw_needs_no_grant(const struct nw_decision *decision)
{
	return (decision->flags & (NW_DECISION_HAS_TLS | NW_DECISION_CHECKS_NAME)) == NW_DECISION_HAS_TLS;
}

NW_STEP bool nw_takes_any_resolver(const struct nw_decision *decision)
{
	return decision->grant_set && decision->flags & NW_DECISION_ANY_RESOLVER;
}

// Returns whether a decision belongs to a rule that only reports. No lookup ends at such a decision, so it
// has the one combination that no other has. A reader that mistakes it for a verdict denies.
NW_STEP bool nw_only_reports(const struct nw_decision *decision)
{
	return decision->verdict == NW_VERDICT_denied_by_rule && !(decision->flags & NW_DECISION_RAW_DENY);
}

// Returns whether a decision denies only because of a name. Another server name at the address may pass.
NW_STEP bool nw_is_name_denial(const struct nw_decision *decision)
{
	const __u8 flags = NW_DECISION_DENIES_NAME | NW_DECISION_CHECKS_NAME;
	return decision && (decision->flags & flags) == flags &&
	       decision->verdict == NW_VERDICT_denied_by_rule;
}

NW_STEP bool nw_is_policy_denial(enum nw_verdict verdict)
{
	return verdict >= NW_VERDICT_denied_by_rule && verdict <= NW_VERDICT_denied_by_default;
}

// Returns the enum nw_inspection of a rule that the connection can reach.
NW_STEP __u32 nw_tls_inspection(const struct nw_decision *decision)
{
	if (!(decision->flags & NW_DECISION_HAS_TLS))
		return 0;
	return decision->flags & NW_DECISION_NEEDS_PROXY ? NW_INSPECT_TLS | NW_INSPECT_PROXY : NW_INSPECT_TLS;
}

// Returns the enum nw_inspection of the rule that decides by the addresses and ports.
NW_STEP __u32 nw_host_inspection(const struct nw_decision *decision)
{
	return decision->flags & NW_DECISION_NEEDS_PROXY ? NW_INSPECT_HOST : 0;
}
