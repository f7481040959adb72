// Tells the administrator what the keys of the converter allow, and what changes without them.
#include "policy/conversion.h"

#include "base/text.h"
#include "policy/conversion_steps.h"
#include "policy/model/rule_traits.h"

#include <map>

namespace neuwerk::policy {

namespace {

// One key that the converter writes.
struct ConvertedKey {
	std::string_view key, kept, closed; // with the value that keeps and that ends the old meaning
	std::string_view effect;
	bool (*is_set)(const model::Rule &);
	void (*clear)(model::Rule &);
};

constexpr ConvertedKey converted_keys[] = {
	{"allow_in_audit", "true", "false", "allows the traffic that it audits",
	 [](const model::Rule &rule) { return rule.allows.in_audit; },
	 [](model::Rule &rule) { rule.allows.in_audit = false; }},
	{"allow_private_answers", "true", "false", "opens private addresses by a wildcard or a feed",
	 [](const model::Rule &rule) { return rule.allows.private_answers; },
	 [](model::Rule &rule) { rule.allows.private_answers = false; }},
	{"match_dns_binding", "loose", "strict", "matches more than the connections to its hostnames",
	 [](const model::Rule &rule) { return rule.match.dns_hostname && !rule.strict_dns_binding; },
	 [](model::Rule &rule) { rule.strict_dns_binding = true; }},
};

std::string name_of(const model::SourceGroup &group, const model::Rule &rule)
{
	return text("rule ", quoted(text(group.id, '/', rule.id)));
}

bool reaches_every_server(model::Rule rule)
{
	const bool has_all = std::ranges::count(rule.match.destinations, 0, &Network::length) != 0;
	rule.match.destinations.clear();
	return has_all && allows_any_server(rule);
}

bool lets_traffic_pass(const model::SourceGroup &group, const model::Rule &rule)
{
	return is_enabled(rule) && !group.is_disabled &&
	       (rule.action == model::Action::allow ||
		(rule.mode == model::Mode::audit && group.mode == model::Mode::enforce &&
		 rule.allows.in_audit));
}

model::Rule without_converted_keys(model::Rule rule)
{
	for (const ConvertedKey &each : converted_keys)
		if (each.is_set(rule))
			each.clear(rule);
	rule.priority = 0;
	return rule;
}

} // namespace

std::vector<Opening> converted_openings(const model::Policy &policy)
{
	std::vector<Opening> openings;
	for (std::size_t g = 0; g < policy.source_groups.size(); g++)
		for (std::size_t r = 0; r < policy.source_groups[g].rules.size(); r++) {
			const model::SourceGroup &group = policy.source_groups[g];
			const model::Rule &rule = group.rules[r];
			if (!rule.is_converted.is_so)
				continue;
			const auto add = [&](auto... words) -> Opening & {
				return openings.emplace_back(
					Opening{g, r, text(name_of(group, rule), ' ', words...)});
			};
			if (allows_any_server(rule))
				add("is disabled, because tls.sni alone would reach every server: add hosts "
				    "or "
				    "dst_cidrs, and enable it");
			if (!lets_traffic_pass(group, rule))
				continue;
			for (const ConvertedKey &each : converted_keys) {
				if (!each.is_set(rule))
					continue;
				Opening &added =
					add(each.effect, ", as before the upgrade: to end that, set ",
					    each.key, ": ", each.closed);
				added.key = each.key;
				if (each.closed != "false")
					added.closing_value = std::string(each.closed);
			}
			if (reaches_every_server(rule))
				add("reaches every server that is sent its server name, as before the "
				    "upgrade: "
				    "to end that, replace dst_cidrs by hosts");
		}
	return openings;
}

std::vector<Warning> changed_meanings(const model::Policy &from, const model::Policy &to)
{
	std::map<std::pair<std::string_view, std::string_view>, const model::Rule *> converted;
	for (const model::SourceGroup &group : from.source_groups)
		for (const model::Rule &rule : group.rules)
			if (rule.is_converted.is_so)
				converted[{group.id, rule.id}] = &rule;
	std::vector<Warning> warnings;
	for (std::size_t g = 0; g < to.source_groups.size() && !converted.empty(); g++)
		for (std::size_t r = 0; r < to.source_groups[g].rules.size(); r++) {
			const model::Rule &rule = to.source_groups[g].rules[r];
			const auto before = converted.find({to.source_groups[g].id, rule.id});
			if (before == converted.end() || rule.is_converted.is_so ||
			    without_converted_keys(*before->second) != without_converted_keys(rule))
				continue;
			for (const ConvertedKey &each : converted_keys)
				if (each.is_set(*before->second) && !each.is_set(rule))
					warnings.push_back(
						{text("source_groups[", g, "].rules[", r, "].", each.key),
						 text(name_of(to.source_groups[g], rule),
						      " changes its meaning: it no longer ", each.effect,
						      "; to keep that, add ", each.key, ": ", each.kept)});
		}
	return warnings;
}

} // namespace neuwerk::policy
