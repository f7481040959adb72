// Checks a valid policy against this node and its cluster.
#pragma once

#include "controller/policy/policy_compiler.h"
#include "policy/policy.h"

namespace neuwerk::daemon {

// Whether a member below state::policy_hosts_version would misread it.
[[nodiscard]] bool needs_hosts_level(const model::Rule &rule);
[[nodiscard]] bool needs_hosts_level(const model::Policy &policy);

[[nodiscard]] std::vector<std::string> texts_of(const std::vector<policy::Warning> &warnings);
// Adds the warnings that need the compiled policy or the configuration.
void add_findings(std::vector<std::string> &warnings, const model::Policy &policy,
		  const policy::CompiledPolicy &compiled, const policy::Compile &compile,
		  const PolicyCompiler &compiler);

[[nodiscard]] bool needs_gateway_level(const model::Rule &rule);
[[nodiscard]] bool needs_gateway_level(const model::Policy &policy);
[[nodiscard]] bool needs_list_options_level(const model::Policy &policy);
[[nodiscard]] bool has_disabled_parts(const model::Policy &policy);

} // namespace neuwerk::daemon
