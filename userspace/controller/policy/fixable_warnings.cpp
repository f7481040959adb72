// Joins the items without effect, the rules that the compiler finds unreached, and the review of hostnames.
#include "controller/policy/fixable_warnings.h"

#include "base/text.h"
#include "policy/conversion.h"
#include "policy/dns/review.h"
#include "policy/effect/effect.h"

#include <algorithm>
#include <set>

namespace neuwerk::daemon {

namespace {

using policy::effect::FixableWarning;
using policy::effect::says_cancelled;

// Skips an unreached rule if a warning already names the cause, in the rule or in its group.
void add_unexplained(std::vector<policy::Warning> more, std::vector<FixableWarning> &warnings)
{
	std::set<std::string> explained;
	for (const FixableWarning &warning : warnings)
		if (says_cancelled(warning.what))
			explained.insert(warning.path);
	for (policy::Warning &warning : more)
		if (const std::string &path = warning.path;
		    !says_cancelled(warning.what) ||
		    !(explained.contains(path) || explained.contains(path.substr(0, path.find('.')))))
			warnings.push_back({std::move(warning)});
}

// A document in which one inbound rule shadows another is refused, unless one has sets or expires.
bool shadows_after_move(std::vector<model::InboundRule> rules, std::ptrdiff_t from, std::ptrdiff_t to)
{
	std::rotate(rules.begin() + to, rules.begin() + from, rules.begin() + from + 1);
	std::erase_if(rules, [](const model::InboundRule &rule) {
		return !rule.source_sets.empty() || rule.expires_s != model::never_s;
	});
	return std::ranges::any_of(policy::effect::ineffective_items({.inbound = std::move(rules)}, {}),
				   says_cancelled, &FixableWarning::what);
}

// A deny after the last allow closes nothing. The first such rule gets a fix.
void add_inbound_move(const std::vector<model::InboundRule> &rules, std::vector<FixableWarning> &warnings)
{
	const auto allow = std::ranges::find(rules, false, &model::InboundRule::denies);
	const auto deny =
		std::ranges::find(rules.rbegin(), rules.rend(), false, &model::InboundRule::denies).base();
	if (allow == rules.end() || deny == rules.end())
		return;
	const std::ptrdiff_t from = deny - rules.begin(), to = allow - rules.begin();
	const auto warning = std::ranges::find(warnings, text("inbound[", from, ']'), &FixableWarning::path);
	if (warning != warnings.end() && warning->fixes.empty() && !shadows_after_move(rules, from, to))
		warning->fixes.push_back(policy::effect::move_before(warning->path, deny->id,
								     text("inbound[", to, ']'), allow->id));
}

// Both analyses can report one rule. The review of hostnames names the hostname that an earlier rule takes,
// so its warning is the better one, unless it has lost its fix.
void keep_safe_fixes(const model::Policy &policy, std::vector<FixableWarning> &warnings,
		     std::vector<FixableWarning> &of_names)
{
	for (FixableWarning &warning : warnings)
		policy::effect::drop_reopening_fixes(policy, warning);
	for (FixableWarning &named : std::exchange(of_names, {})) {
		const auto is_same_rule = [&](const FixableWarning &other) {
			return named.path == other.path + ".match.hosts";
		};
		const bool had_fixes = !named.fixes.empty();
		policy::effect::drop_reopening_fixes(policy, named);
		if (!named.fixes.empty())
			std::erase_if(warnings, is_same_rule);
		if (!had_fixes || std::ranges::none_of(warnings, is_same_rule))
			of_names.push_back(std::move(named));
	}
}

void add_converted_openings(const model::Policy &policy, std::vector<FixableWarning> &warnings)
{
	using policy::effect::Edit;
	for (policy::Opening &opening : policy::converted_openings(policy)) {
		const std::string rule = policy::effect::rule_path(opening.group, opening.rule);
		const std::string path = text(rule, '.', opening.key.empty() ? "match" : opening.key);
		FixableWarning &warning =
			warnings.emplace_back(FixableWarning{{path, std::move(opening.what)}});
		if (opening.key.empty())
			continue;
		Edit closing{Edit::Kind::set, path};
		std::visit([&](const auto &value) { closing.value = value; }, opening.closing_value);
		warning.fixes = {{"Close the opening", {std::move(closing)}},
				 {"Keep it, and end this warning",
				  {{Edit::Kind::remove, text(rule, '.', policy::conversion_note)}},
				  false}};
	}
}

} // namespace

std::vector<FixableWarning> fixable_warnings(const model::Policy &policy,
					     const policy::CompiledPolicy &compiled, const Config &config,
					     bool has_site_resolvers)
{
	const std::int64_t now_s = compiled.resolved() ? compiled.resolved()->from_s : 0;
	auto warnings = policy::effect::ineffective_items(
		policy, {now_s, config.policy.nat_groups, has_site_resolvers});
	auto of_names = names::review(compiled.effective(policy),
				      {!config.dns_upstreams.empty(), config.dataplane.ipv6});
	// The groups for stale Kubernetes members are not in the document.
	for (auto g = policy.source_groups.size(); g < compiled.effective(policy).source_groups.size(); g++)
		std::erase_if(of_names,
			      [path = text("source_groups[", g, ']')](const FixableWarning &warning) {
				      return warning.path.starts_with(path);
			      });
	keep_safe_fixes(policy, warnings, of_names);
	add_unexplained(policy::gateway_warnings(policy, compiled), warnings);
	add_inbound_move(policy.inbound, warnings);
	add_unexplained(policy::unreached(policy, compiled), warnings);
	std::ranges::move(of_names, std::back_inserter(warnings));
	add_converted_openings(policy, warnings);
	return warnings;
}

} // namespace neuwerk::daemon
