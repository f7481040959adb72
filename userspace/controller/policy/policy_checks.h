// Checks a valid policy against this node.
#pragma once

#include "controller/policy/policy_compiler.h"
#include "policy/policy.h"

namespace neuwerk::daemon {

[[nodiscard]] std::vector<std::string> texts_of(const std::vector<policy::Warning> &warnings);
// Adds the warnings that need the compiled policy or the configuration.
void add_findings(std::vector<std::string> &warnings, const model::Policy &policy,
		  const policy::CompiledPolicy &compiled, const policy::Compile &compile,
		  const PolicyCompiler &compiler);

} // namespace neuwerk::daemon
