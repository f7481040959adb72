// Merges concurrent revisions of the policy if no operator needs to look at the result.
#pragma once

#include "controller/modes/leaderless/store/divergence.h"
#include "policy/merge/check.h"

namespace neuwerk::daemon {

struct MergeContext {
	std::function<Result<policy::CompiledPolicy>(const model::Policy &)> compile;
	std::function<Result<std::string>(std::string)> with_defaults; // as api::PolicyControl has it
	sets::Lists feeds = {};
};

// Fails with conflict, and the reason, if the revisions have a conflict, a test fails, or traffic that one of
// them has closed may be open again.
[[nodiscard]] Result<leaderless::PolicyText> merged_policy(const leaderless::Divergence &divergence,
							   const MergeContext &context);

} // namespace neuwerk::daemon
