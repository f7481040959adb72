// Collects the warnings of the compiler and of the hostname rules.
#include "controller/policy/policy_checks.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "controller/policy/fixable_warnings.h"
#include "controller/policy/rule_obstacles.h"
#include "policy/model/rule_traits.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

std::vector<policy::Warning> expired_rules(const model::Policy &policy,
					   const policy::CompiledPolicy &compiled)
{
	std::vector<policy::Warning> warnings;
	for (std::size_t g = 0; compiled.resolved() && g < policy.source_groups.size(); g++)
		for (std::size_t r = 0; r < policy.source_groups[g].rules.size(); r++)
			if (const model::Rule &rule = policy.source_groups[g].rules[r];
			    is_enabled(rule) && rule.expires_s <= compiled.resolved()->from_s)
				warnings.push_back(
					{text("source_groups[", g, "].rules[", r, "].expires"),
					 text("the rule expired at ", format_time_s(rule.expires_s),
					      " and matches nothing")});
	return warnings;
}

} // namespace

std::vector<std::string> texts_of(const std::vector<policy::Warning> &warnings)
{
	std::vector<std::string> texts;
	texts.reserve(warnings.size());
	for (const policy::Warning &warning : warnings)
		texts.push_back(text(warning.path, ": ", warning.what));
	return texts;
}

void add_findings(std::vector<std::string> &warnings, const model::Policy &policy,
		  const policy::CompiledPolicy &compiled, const policy::Compile &compile,
		  const PolicyCompiler &compiler)
{
	const Config &config = compiler.config;
	const auto fixable = fixable_warnings(policy, compiled, config);
	for (const auto &found :
	     {std::vector<policy::Warning>(fixable.begin(), fixable.end()),
	      policy::opened_by_audit(policy, compiled, compile), expired_rules(policy, compiled),
	      rule_obstacles(policy, config.dataplane, compiler.facts, compiler.routes)})
		std::ranges::move(texts_of(found), std::back_inserter(warnings));
}

} // namespace neuwerk::daemon
