// Tells the reviews and explanations what a policy needs and this node lacks.
#include "features/explain/explainer.h"

#include "features/injection/injection.h"
#include "features/interception_ca/interception_ca.h"

namespace neuwerk::daemon {

namespace {

// The write of a policy with Kubernetes sources starts to watch them, which a review must not do.
std::vector<std::string> feed_warnings_of(model::Policy policy, const SetHooks &sets)
{
	for (model::SourceGroup &group : policy.source_groups)
		group.sources.kubernetes.clear();
	return sets.prepare(policy);
}

} // namespace

Explainer::Explainer(Context &context, PolicyComponent &policy, Status &status, Dns &dns, InterceptionCa &ca,
		     InjectedSecrets &secrets)
    : NodePolicyQueries(status.monitor(), context.clock, &dns, &status.named_sets())
{
	lacks_ca_ = [&ca] {
		const auto material = ca.material();
		return material && material->chain_pem.empty();
	};
	missing_inputs_ = [&policy, &secrets](const model::Policy &draft) {
		std::vector<std::string> warnings = secrets.problems(draft.injections);
		if (policy::uses_sets(draft))
			std::ranges::move(feed_warnings_of(draft, policy.controller().compiler().sets),
					  std::back_inserter(warnings));
		return warnings;
	};
}

} // namespace neuwerk::daemon
