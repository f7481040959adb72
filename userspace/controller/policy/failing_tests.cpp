// Runs the tests of a policy and turns the failures into an error or into warnings.
#include "controller/policy/failing_tests.h"

#include "base/log.h"
#include "base/text.h"
#include "policy/dns/connection.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view warning_start = "inherited policy test";

std::vector<std::string> warnings_about(const std::vector<policy::TestResult> &results)
{
	std::vector<std::string> warnings;
	std::size_t failure_count = 0;
	for (const policy::TestResult &result : results)
		if (!result.passed && ++failure_count <= test_warning_limit_count)
			warnings.push_back(text(warning_start, " '", result.name, "' fails: ", result.what));
	if (failure_count > test_warning_limit_count)
		warnings.push_back(text(warning_start, "s: ", failure_count, " fail, and only the first ",
					test_warning_limit_count, " are listed"));
	return warnings;
}

} // namespace

PolicyTests failing_tests(const model::Policy &policy, const policy::CompiledPolicy &compiled)
{
	const std::vector<policy::TestResult> results = names::run_all_tests(policy, compiled);
	PolicyTests failing;
	for (std::size_t i = 0; i < results.size(); i++)
		if (!results[i].passed)
			failing.push_back(policy.tests[i]);
	return failing;
}

std::vector<std::string> inherited_test_warnings(const model::Policy &policy,
						 const policy::CompiledPolicy &compiled)
{
	return warnings_about(names::run_all_tests(policy, compiled));
}

Result<std::vector<std::string>> check_sent_tests(const model::Policy &policy,
						  const policy::CompiledPolicy &compiled,
						  const std::function<PolicyTests()> &tolerated)
{
	const std::vector<policy::TestResult> results = names::run_all_tests(policy, compiled);
	if (std::ranges::all_of(results, &policy::TestResult::passed))
		return std::vector<std::string>();
	const PolicyTests known = tolerated();
	for (std::size_t i = 0; i < results.size(); i++)
		if (!results[i].passed && std::ranges::find(known, policy.tests[i]) == known.end())
			return fail(ErrorKind::invalid_argument,
				    text("policy test '", results[i].name, "' fails: ", results[i].what));
	return warnings_about(results);
}

bool is_test_warning(std::string_view warning)
{
	return warning.starts_with(warning_start);
}

void log_test_warnings(std::uint64_t revision, const std::vector<std::string> &warnings)
{
	for (const std::string &warning : warnings)
		if (is_test_warning(warning))
			log::warning(text("policy revision ", revision, ": ", warning));
}

} // namespace neuwerk::daemon
