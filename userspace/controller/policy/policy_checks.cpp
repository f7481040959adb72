// Collects the warnings of the compiler and of the hostname rules.
#include "controller/policy/policy_checks.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "controller/policy/rule_obstacles.h"
#include "policy/dns/review.h"
#include "policy/model/gateway_traits.h"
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
			    rule.expires_s != model::disabled_s &&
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

bool needs_gateway_level(const model::Rule &rule)
{
	return rule.rejects || is_internal(rule) || names_tunnel(rule);
}

bool needs_gateway_level(const model::Policy &policy)
{
	return !policy.inbound.empty() || has_rejects(policy) ||
	       policy::has_rule(policy, needs_gateway_level) ||
	       std::ranges::any_of(policy.tests, [](const model::PolicyTest &test) {
		       return test.expects_reject || test.is_inbound ||
			      model::is_tunnel(test.packet.protocol);
	       });
}

bool needs_list_options_level(const model::Policy &policy)
{
	return std::ranges::any_of(policy.inbound, [&](const model::InboundRule &rule) {
		return rule.denies || std::ranges::any_of(policy.sets, [&](const model::NamedSet &set) {
			       return !set.feeds.empty() && std::ranges::count(rule.source_sets, set.id) != 0;
		       });
	});
}

bool has_disabled_parts(const model::Policy &policy)
{
	constexpr auto is_disabled = [](const auto &rule) { return rule.expires_s == model::disabled_s; };
	return policy::has_rule(policy, is_disabled) || std::ranges::any_of(policy.inbound, is_disabled) ||
	       std::ranges::any_of(policy.source_groups, &model::SourceGroup::is_disabled) ||
	       std::ranges::any_of(policy.sets, &model::NamedSet::is_disabled);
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
		  const PolicyCompiler &compiler)
{
	const Config &config = compiler.config;
	const names::NodeFeatures node{!config.dns_upstreams.empty(), config.dataplane.ipv6};
	for (const auto &found :
	     {policy::unreached(policy, compiled), policy::opened_by_audit(policy, compiled, compile),
	      names::review(compiled.effective(policy), node), expired_rules(policy, compiled),
	      policy::gateway_warnings(policy, compiled),
	      rule_obstacles(policy, config.dataplane, compiler.facts, compiler.routes)})
		std::ranges::move(texts_of(found), std::back_inserter(warnings));
}

} // namespace neuwerk::daemon
