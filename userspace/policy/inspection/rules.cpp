// Compiles the TLS rules of a policy, and finds the rule of a decision.
#include "policy/inspection/rule.h"

#include "base/text.h"
#include "policy/injection.h"
#include "policy/model/decider.h"
#include "policy/tls_image.h"

#include <algorithm>

namespace neuwerk::inspection {

Result<std::shared_ptr<const Rules>> Rules::of_image(std::string_view image, TrustAnchors system)
{
	const auto policy = NW_TRY(policy::read_tls_image(image));
	auto rules = std::make_shared<Rules>();
	const Rule defaults{.anchors = std::move(system)};
	for (const model::SourceGroup &written : policy.source_groups) {
		Group &group = rules->groups_.emplace_back(Group{written.id, {}});
		for (const model::Rule &each : written.rules) {
			Rule rule{each.id, each.action == model::Action::deny,
				  each.mode == model::Mode::audit, std::nullopt, defaults.anchors};
			if (each.match.tls)
				rule.matchers.emplace(each.match.tls);
			if (each.match.tls && !each.match.tls->trust_anchors_pem.empty())
				rule.anchors = TrustAnchors::of_pem(each.match.tls->trust_anchors_pem);
			group.rules.emplace_back(each.priority, std::make_shared<Rule>(std::move(rule)));
		}
	}
	rules->injections_ = policy.injections;
	std::erase_if(rules->injections_, [](const model::InjectionRule &rule) { return rule.is_disabled; });
	return rules;
}

const Rules::Rule *Rules::find(const nw_decision &decision) const
{
	const model::Decider decider = model::Decider::of(decision);
	const std::size_t group = model::index_of_group(decider.group);
	if (group >= groups_.size())
		return nullptr;
	const auto &rules = groups_[group].rules;
	const auto found = std::ranges::lower_bound(rules, decider.rule, {},
						    [](const auto &each) { return each.first; });
	return found != rules.end() && found->first == decider.rule ? found->second.get() : nullptr;
}

std::vector<const model::InjectionRule *> Rules::injections_for(std::string_view host,
								std::span<const nw_decision> decisions) const
{
	std::vector<const model::InjectionRule *> found;
	for (const model::InjectionRule &rule : injections_) {
		const auto is_named = [&](const nw_decision &decision) {
			const std::size_t group = model::index_of_group(model::Decider::of(decision).group);
			return group < groups_.size() &&
			       std::ranges::count(rule.groups, groups_[group].name) != 0;
		};
		if (policy::covers_host(rule.hosts, host) && std::ranges::any_of(decisions, is_named))
			found.push_back(&rule);
	}
	return found;
}

std::string Rules::name_of(const nw_decision &decision) const
{
	const std::size_t group = model::index_of_group(model::Decider::of(decision).group);
	if (group >= groups_.size())
		return groups_.empty() ? "" : "default";
	const Rule *rule = find(decision);
	return rule ? text(groups_[group].name, '/', rule->id) : groups_[group].name;
}

} // namespace neuwerk::inspection
