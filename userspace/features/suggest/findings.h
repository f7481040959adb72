// Plans rules from audit findings.
#pragma once

#include "telemetry/findings/observe.h"
#include "features/suggest/plan.h"

namespace neuwerk::suggest {

using IsSiteResolver = std::function<bool(const Address &)>;

// Each finding is evaluated again, so it may come from any earlier revision of the policy.
[[nodiscard]] Plan plan_from_findings(const Evaluator &current, const std::vector<observe::Finding> &findings,
				      const Options &options, const IsSiteResolver &is_site_resolver);

} // namespace neuwerk::suggest
