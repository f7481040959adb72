// Numbers the grant sets, for both the compiler and the DNS proxy.
#include "policy/grant_sets.h"

#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/regex_entries.h"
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
	return policy.asks_packet_order || needs_packet_order(policy);
}

bool needs_packet_order(const model::Policy &policy)
{
	return may_have_hostnames(policy) ||
	       has_rule(policy, [](const model::Rule &rule) { return !rule.match.hosts.empty(); });
}

bool is_exact_host(std::string_view entry)
{
	return !entry.starts_with('.') && !entry.contains('*') && !sets::is_set_entry(entry);
}

// A rule that lists its destination networks has named the addresses that it means.
bool opens_only_public(const model::Rule &rule)
{
	const model::Match &match = rule.match;
	if (rule.action != model::Action::allow || rule.allows.private_answers ||
	    (rule.strict_dns_binding && !match.destinations.empty() && !has_any_destination(match)))
		return false;
	if (!match.dns_hostname)
		return !std::ranges::all_of(match.hosts, is_exact_host);
	const hosts::RegexEntries meaning = hosts::entries_of_regex(*match.dns_hostname);
	return !meaning.is_exact || !std::ranges::all_of(meaning.entries, is_exact_host);
}

std::vector<std::string> exact_names_of(const model::Match &match)
{
	std::vector<std::string> names =
		match.dns_hostname ? hosts::entries_of_regex(*match.dns_hostname).entries : match.hosts;
	std::erase_if(names, std::not_fn(is_exact_host));
	std::ranges::sort(names);
	return names;
}

bool admits_nameless_hello(const model::Rule &rule)
{
	const model::Match &match = rule.match;
	const std::vector<std::string> of_pattern =
		match.dns_hostname ? hosts::entries_of_regex(*match.dns_hostname).entries
				   : std::vector<std::string>();
	return rule.allows.without_sni || intercepts(rule) ||
	       std::ranges::count(match.dns_hostname ? of_pattern : match.hosts, hosts::every_name) != 0;
}

} // namespace neuwerk::policy
