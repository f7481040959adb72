// Collects the warnings of the compiler and of the hostname rules.
#include "daemon/control/policy_checks.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "dns/rules/review.h"
#include "policy/grant_sets.h"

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
			    rule.expires_s <= compiled.resolved()->from_s)
				warnings.push_back(
					{text("source_groups[", g, "].rules[", r, "].expires"),
					 text("the rule expired at ", format_time_s(rule.expires_s),
					      " and matches nothing")});
	return warnings;
}

} // namespace

bool needs_hosts_level(const model::Rule &rule)
{
	return !rule.match.hosts.empty() || !rule.match.more_protocols.empty();
}

bool needs_hosts_level(const model::Policy &policy)
{
	return policy.asks_packet_order || policy::has_rule(policy, needs_hosts_level) ||
	       std::ranges::any_of(policy.tests,
				   [](const model::PolicyTest &test) { return !test.hostname.empty(); });
}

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
		  const Config &config)
{
	const names::NodeFeatures node{!config.dns_upstreams.empty(), config.dataplane.ipv6};
	for (const auto &found :
	     {policy::unreached(policy, compiled), policy::opened_by_audit(policy, compiled, compile),
	      names::review(compiled.effective(policy), node), expired_rules(policy, compiled)})
		std::ranges::move(texts_of(found), std::back_inserter(warnings));
}

} // namespace neuwerk::daemon
