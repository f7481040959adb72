// Answers the policy routes that explain a packet, or compare or test documents.
#pragma once

#include "features/dns/dns.h"
#include "features/explain/policy_queries.h"
#include "features/status/status.h"

namespace neuwerk::daemon {

class Explainer final : public Component, public NodePolicyQueries {
public:
	using Dependencies = Needs<Status, Dns>;
	Explainer(Context &context, Status &status, Dns &dns)
	    : NodePolicyQueries(status.monitor(), context.clock, &dns, &status.named_sets())
	{
	}
};

} // namespace neuwerk::daemon
