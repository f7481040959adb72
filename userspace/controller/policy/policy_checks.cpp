// Checks the feature levels of a policy, and collects the warnings of the compiler and of the hostname rules.
#include "controller/policy/policy_checks.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "controller/policy/fixable_warnings.h"
#include "controller/policy/rule_obstacles.h"
#include "policy/document/to_json.h"
#include "policy/language/levels.h"
#include "policy/model/rule_traits.h"
#include "store/state/state.h"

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

// What the members below a feature level would do, from level 3 on.
constexpr std::array risks{"they do not know hosts, lists in proto, or hostnames in tests",
			   "they do not know sets, expires, threat_action or Kubernetes sources",
			   "they do not know reject, inbound, match.internal, ESP or GRE",
			   "they do not know any_resolver",
			   "their inbound rules cannot deny or use feeds",
			   "they would ignore enabled: false",
			   "they do not know match.asymmetric",
			   "they do not know inject"};

bool uses(const policy::Node &object, policy::Kind kind, const policy::KeyLevel &wanted)
{
	return std::ranges::any_of(keys_of(kind), [&](const policy::Key &key) {
		const policy::Node *value = member(object, key.name);
		const bool is_list = value && value->kind() == policy::Node::Kind::array;
		const bool is_key = key.name == wanted.key &&
				    (wanted.object == kind || wanted.object == policy::Kind::none);
		const auto matches = [&](const policy::Node &item) {
			return (is_key && (wanted.value.empty() || wanted.value == item.text() ||
					   (is_list && wanted.value == "[]"))) ||
			       uses(item, key.inside, wanted);
		};
		return value && (is_list ? std::ranges::any_of(value->items(), matches) : matches(*value));
	});
}

// This depends on two places of the document, so no key can declare it.
bool has_inbound_feeds(const model::Policy &policy)
{
	return std::ranges::any_of(policy.inbound, [&](const model::InboundRule &rule) {
		return std::ranges::any_of(policy.sets, [&](const model::NamedSet &set) {
			return !set.feeds.empty() && std::ranges::count(rule.source_sets, set.id) != 0;
		});
	});
}

} // namespace

Result<> check_member_support(const PolicyRepository &repository, const model::Policy &policy)
{
	if (repository.takes_level(state::command_version))
		return {};
	const policy::Node document = policy::document_of(policy);
	for (const policy::KeyLevel &each : policy::key_levels())
		if (!repository.takes_level(each.level) &&
		    (uses(document, policy::Kind::document, each) ||
		     (each.level == state::list_options_version && has_inbound_feeds(policy))))
			return fail(ErrorKind::conflict,
				    text("upgrade the remaining members first: ",
					 risks.at(each.level - state::policy_hosts_version)));
	return {};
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
	const auto fixable = fixable_warnings(policy, compiled, config);
	for (const auto &found :
	     {std::vector<policy::Warning>(fixable.begin(), fixable.end()),
	      policy::opened_by_audit(policy, compiled, compile), expired_rules(policy, compiled),
	      rule_obstacles(policy, config.dataplane, compiler.facts, compiler.routes)})
		std::ranges::move(texts_of(found), std::back_inserter(warnings));
}

} // namespace neuwerk::daemon
