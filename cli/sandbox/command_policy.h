// Builds the policy of a sandbox.
#pragma once

#include "sandbox/destinations.h"

namespace neuwerk::cli {

// The policy that allows exactly these destinations, for any source.
[[nodiscard]] Json policy_allowing(const Destinations &allowed);

// Adapts a stored policy: `allowed` comes first, each deny rejects, and a single group applies whatever its
// sources are.
[[nodiscard]] Json command_policy(const Json &stored, const Destinations &allowed, bool audits);

[[nodiscard]] bool has_interception(const Json &policy);

} // namespace neuwerk::cli
