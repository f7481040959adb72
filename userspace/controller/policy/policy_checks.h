// Checks a valid policy against this node and its cluster.
#pragma once

#include "controller/policy/policy_compiler.h"
#include "controller/policy/policy_repository.h"
#include "policy/policy.h"

namespace neuwerk::daemon {

// Fails with conflict if a member of the cluster would misread the policy.
[[nodiscard]] Result<> check_member_support(const PolicyRepository &repository, const model::Policy &policy);

[[nodiscard]] std::vector<std::string> texts_of(const std::vector<policy::Warning> &warnings);
// Adds the warnings that need the compiled policy or the configuration.
void add_findings(std::vector<std::string> &warnings, const model::Policy &policy,
		  const policy::CompiledPolicy &compiled, const policy::Compile &compile,
		  const PolicyCompiler &compiler);

} // namespace neuwerk::daemon
