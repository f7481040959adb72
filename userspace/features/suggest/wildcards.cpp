// A wildcard never covers a public suffix or a reported threat, and never precedes a deny rule.
#include "features/suggest/wildcards.h"

#include "base/text.h"
#include "policy/dns/any_resolver.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/entry.h"

namespace neuwerk::suggest {

namespace {

std::set<std::string_view> domains_of_threats(const Plan &plan)
{
	std::set<std::string_view> domains;
	for (const auto &[skipped, count] : plan.skipped)
		for (auto name =
			     std::string_view(skipped.destination).substr(0, skipped.destination.find(' '));
		     !name.empty() && skipped.reason == threat_reason; name = hosts::parent_of(name))
			domains.insert(name);
	return domains;
}

// The node cannot resolve a wildcard ahead of time.
bool needs_exact_names(const Evaluator &current, const NewRule &rule)
{
	return std::ranges::any_of(rule.connections, [&](const Connection &each) {
		return !names::is_web_traffic(each.packet) &&
		       names::has_any_resolver(current.name_rules, each.packet.source);
	});
}

} // namespace

bool precedes_deny_rule(const model::Policy &policy, const Place &place)
{
	const auto denies_some = [](const model::Rule &rule) {
		return rule.match.tls || (rule.action == model::Action::deny && rule.match != model::Match());
	};
	if (place.group >= policy.source_groups.size())
		return false;
	const model::SourceGroup &own = policy.source_groups[place.group];
	if (place.before < own.rules.size()) // No rule after one without selectors has an effect.
		return own.rules[place.before].match != model::Match();
	return !own.default_action &&
	       std::ranges::any_of(policy.source_groups, [&](const model::SourceGroup &group) {
		       return &group != &own && group.priority >= own.priority &&
			      std::ranges::any_of(group.rules, denies_some);
	       });
}

void offer_wildcards(const Evaluator &current, const Options &options, Plan &plan)
{
	const std::set<std::string_view> excluded = domains_of_threats(plan);
	for (NewRule &rule : plan.rules) {
		if (needs_exact_names(current, rule))
			continue;
		std::map<std::string, std::size_t> siblings;
		for (const std::string &name : rule.destinations)
			siblings[std::string(hosts::parent_of(name))]++;
		for (const auto &[parent, count] : siblings) {
			const std::string wildcard = "*." + parent;
			if (count < wildcard_sibling_count || excluded.contains(parent) ||
			    current.lists.tables.is_watched(parent) || !parent.contains('.') ||
			    hosts::check_scope(wildcard) != std::string() ||
			    precedes_deny_rule(current.policy, rule.place))
				continue;
			if (options.uses_wildcards) {
				std::erase_if(rule.destinations, [&](const std::string &name) {
					return text("*.", hosts::parent_of(name)) == wildcard;
				});
				rule.destinations.insert(wildcard);
			} else {
				plan.notes.insert(text(wildcard, " could replace ", count, " names of rule ",
						       rule.group, '/', rule.id,
						       ". --wildcards (wildcards=true) suggests that."));
			}
		}
	}
}

} // namespace neuwerk::suggest
