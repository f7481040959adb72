// Defines the tracker's context for one packet. Only the files that implement Tracker::handle include it,
// after environment.h.
#pragma once

#include "dataplane/flows/environment.h"
#include "dataplane/flows/tracker.h"

#include "pipeline.h"
#include "policy/model/abi_address.h"

namespace neuwerk::dataplane {

struct Tracker::Visit {
	nw_passage passage;
	std::uint64_t now_ns;
	std::uint16_t next_hop = 0;     // of the flow that it belongs to; 0: none yet
	std::uint32_t sets_version = 0; // read before the policy is evaluated
	bool is_rejected = false;       // as nw_is_refused() says
};

// Returns NW_INSPECT_TLS and NW_INSPECT_PROXY as they apply after a walk. If a grant appears during the walk,
// the decision is a TLS rule although `inspection` is clear.
inline __u8 inspection_needed(const nw_passage &passage, const nw_tuple &tuple)
{
	const nw_decision *decision = nw_decision_of(passage.config, passage.generation, passage.decision);
	const __u32 needed = passage.inspection | (decision ? nw_tls_inspection(decision) : 0);
	if (!(needed & NW_INSPECT_TLS))
		return 0;
	const bool needs_proxy = nw_needs_proxy(&tuple, needed) || tuple.protocol != NW_PROTOCOL_TCP;
	return NW_INSPECT_TLS | (needs_proxy ? NW_INSPECT_PROXY : 0);
}

} // namespace neuwerk::dataplane
