// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Derives from the flags of a decision what must be read of a TCP connection.
#pragma once

#include "abi/policy.h"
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
