// Numbers the grant sets, for both the compiler and the DNS proxy.
#include "policy/grant_sets.h"

#include "policy/model/rule_traits.h"

namespace neuwerk::policy {

bool has_tls(const model::Rule &rule)
{
	return static_cast<bool>(rule.match.tls);
}

bool has_grant_set(const model::Rule &rule)
{
	return rule.strict_dns_binding || has_tls(rule);
}

// A rule without other selectors comes after those that have some, as the loose set does.
std::vector<std::uint32_t> strict_rules_of(const model::SourceGroup &group)
{
	std::vector<std::uint32_t> found;
	if (std::ranges::none_of(group.rules, has_grant_set))
		return found;
	for (const std::size_t index : by_priority(group.rules))
		if (has_grant_set(group.rules[index]))
			found.insert(found.end(), has_guards(group.rules[index]) ? 2 : 1,
				     static_cast<std::uint32_t>(index));
	std::ranges::stable_partition(
		found, [&](std::uint32_t rule) { return selects_packets(group.rules[rule].match); });
	return found;
}

bool has_name_rules(const model::SourceGroup &group)
{
	return std::ranges::any_of(group.rules,
				   [](const model::Rule &rule) { return has_names(rule.match); });
}

bool has_rule(const model::Policy &policy, bool (*wanted)(const model::Rule &))
{
	return std::ranges::any_of(policy.source_groups, [&](const model::SourceGroup &group) {
		return std::ranges::any_of(group.rules, wanted);
	});
}

bool uses_any_resolver(const model::Policy &policy)
{
	return std::ranges::any_of(policy.source_groups, &model::SourceGroup::takes_any_resolver);
}

bool denies_hosts(const model::Rule &rule)
{
	return rule.action == model::Action::deny && !rule.match.hosts.empty();
}

bool has_any_destination(const model::Match &match)
{
	if (match.is_internal)
		return false;
	return (match.destinations.empty() && !has_destination_sets(match)) ||
	       std::ranges::count(match.destinations, 0, &Network::length) != 0;
}

bool has_packet_order(const model::Policy &policy)
{
	return policy.asks_packet_order || may_have_hostnames(policy) ||
	       has_rule(policy, [](const model::Rule &rule) { return !rule.match.hosts.empty(); });
}

} // namespace neuwerk::policy
