// Evaluates a connection under the active policy as if none of its rules had expired.
#include "features/explain/expired_rules.h"

#include "policy/model/rule_traits.h"

namespace neuwerk::daemon {

namespace {

// The year 2200. Without any time, an inbound rule that shadows another would make the policy invalid.
constexpr std::int64_t revived_until_s = 7'258'118'400;

// Postpones the times that have passed, and returns their rules.
std::vector<ExpiredRule> revive(model::Policy &policy, std::int64_t now_s)
{
	std::vector<ExpiredRule> expired;
	const auto visit = [&](const std::string &group, auto &rule, bool allows) {
		if (model::is_enabled(rule) && rule.expires_s <= now_s)
			expired.push_back(
				{group, rule.id, allows, std::exchange(rule.expires_s, revived_until_s)});
	};
	for (model::SourceGroup &group : policy.source_groups)
		for (model::Rule &rule : group.rules)
			visit(group.id, rule, rule.action == model::Action::allow);
	for (model::InboundRule &rule : policy.inbound)
		visit(model::inbound_group_id, rule, !rule.denies);
	return expired;
}

} // namespace

struct ExpiredRules::Revived {
	Revived(NodeMonitor::Draft compiled, std::vector<ExpiredRule> all)
	    : draft(std::move(compiled)), rules(draft.policy, draft.compiled), expired(std::move(all))
	{
	}

	[[nodiscard]] std::optional<ExpiredRule> find(model::Decider decider) const
	{
		const std::string_view group = draft.compiled.group_name(decider),
				       rule = draft.compiled.rule_name(decider);
		const auto found = std::ranges::find_if(expired, [&](const ExpiredRule &each) {
			return each.group == group && each.rule == rule;
		});
		return found == expired.end() ? std::nullopt : std::optional(*found);
	}

	NodeMonitor::Draft draft;
	names::NameRules rules;
	std::vector<ExpiredRule> expired;
};

std::shared_ptr<const ExpiredRules::Revived> ExpiredRules::revived()
{
	const std::scoped_lock lock(mutex_);
	const std::uint32_t generation = node_.active_policy().first;
	if (generation == generation_)
		return revived_;
	revived_ = nullptr;
	const auto tables = node_.active_tables(generation);
	if (!tables)
		return nullptr;
	generation_ = generation;
	if (const auto &resolved = tables->resolved()) {
		model::Policy policy = resolved->written;
		policy.tests.clear();
		if (auto expired = revive(policy, resolved->from_s); !expired.empty())
			if (auto draft = node_.compile(policy::to_json(policy)))
				revived_ = std::make_shared<const Revived>(std::move(*draft),
									   std::move(expired));
	}
	return revived_;
}

std::optional<ExpiredRule> ExpiredRules::of_outbound(const names::Attempt &attempt)
{
	const auto policy = revived();
	if (!policy)
		return std::nullopt;
	const names::Prediction prediction = names::predict(policy->draft.compiled, policy->rules, attempt);
	const model::Decider decider = model::Decider::of(prediction.with_query());
	// The packets of a loose dns_hostname rule name no rule, but its query does.
	return policy->find(decider.rule == NW_GRANT_RULE && prediction.query
				    ? model::Decider{prediction.query->group, prediction.query->rule}
				    : decider);
}

std::optional<ExpiredRule> ExpiredRules::of_inbound(const model::Packet &packet)
{
	const auto policy = revived();
	return policy ? policy->find(model::Decider::of(policy::walk_inbound(policy->draft.compiled, packet)))
		      : std::nullopt;
}

} // namespace neuwerk::daemon
