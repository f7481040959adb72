// Decides whether a failing test of a policy refuses a write or only warns.
//
// 1. A test that the write inherits without sending it only warns. Such writes are a document from a program
//    without the key `tests`, an edit of one rule, a rollback and an import.
// 2. A test that a program sends back unchanged only warns if it already fails in the current revision.
//    Otherwise a program could not write back the policy that it has just read.
// 3. Every other failing test refuses the write.
#pragma once

#include "base/result.h"
#include "policy/policy.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

// One more warning counts the rest, so that the other warnings of a write still fit into its headers.
inline constexpr std::size_t test_warning_limit_count = 10;

using PolicyTests = std::vector<model::PolicyTest>;

[[nodiscard]] PolicyTests failing_tests(const model::Policy &policy, const policy::CompiledPolicy &compiled);

// Returns the warnings about tests that the write inherits.
[[nodiscard]] std::vector<std::string> inherited_test_warnings(const model::Policy &policy,
							       const policy::CompiledPolicy &compiled);

// Returns the warnings about tests that the write sends, or invalid_argument for the first failing test that
// is not among `tolerated()`. That function may compile a policy, so it is called only when a test fails.
[[nodiscard]] Result<std::vector<std::string>>
check_sent_tests(const model::Policy &policy, const policy::CompiledPolicy &compiled,
		 const std::function<PolicyTests()> &tolerated);

[[nodiscard]] bool is_test_warning(std::string_view warning);

// Writes the warnings about tests to the log, because most programs ignore the headers of an answer.
void log_test_warnings(std::uint64_t revision, const std::vector<std::string> &warnings);

} // namespace neuwerk::daemon
