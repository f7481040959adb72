// Answers the policy routes that explain a packet, or compare or test documents.
#pragma once

#include "features/dns/dns.h"
#include "features/explain/policy_queries.h"
#include "features/status/status.h"

namespace neuwerk::daemon {

class InjectedSecrets;
class InterceptionCa;

class Explainer final : public Component, public NodePolicyQueries {
public:
	using Dependencies = Needs<PolicyComponent, Status, Dns, InterceptionCa, InjectedSecrets>;
	Explainer(Context &context, PolicyComponent &policy, Status &status, Dns &dns, InterceptionCa &ca,
		  InjectedSecrets &secrets);
};

} // namespace neuwerk::daemon
