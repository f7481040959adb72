// One packet through a compiled policy, step by step as the corridor does it.
#include "policy/compile.h"
#include "policy/grant_sets.h"

#include "abi/verdict.h"

namespace neuwerk::policy {

CompiledPolicy::CompiledPolicy(std::shared_ptr<const Tables> tables) : tables_(std::move(tables)) {}

const Classifier &CompiledPolicy::classifier() const
{
	return tables_->classifier;
}

std::span<const nw_policy_node> CompiledPolicy::nodes() const
{
	return tables_->classifier.nodes;
}

std::span<const nw_decision> CompiledPolicy::decisions() const
{
	return tables_->classifier.decisions;
}

std::uint32_t CompiledPolicy::root() const
{
	return classifier().families != 0 ? classifier().families : classifier().root;
}

std::string_view CompiledPolicy::group_name(model::Decider decider) const
{
	if (decider.group == NW_TARGET_GROUP)
		return "dns-intercept";
	const std::size_t group = model::index_of_group(decider.group);
	return group < group_count() ? std::string_view((*tables_->groups)[group].name) : "default";
}

std::string_view CompiledPolicy::rule_name(model::Decider decider) const
{
	if (decider.rule == NW_GRANT_RULE)
		return model::grant_rule_id;
	const std::size_t group = model::index_of_group(decider.group);
	if (group >= group_count() || decider.rule == NW_NO_RULE)
		return {};
	std::uint32_t rule = decider.rule;
	for (auto edit = tables_->edits.rbegin(); edit != tables_->edits.rend(); ++edit) {
		if (edit->places.group != group)
			continue;
		if (edit->places.to == rule)
			return edit->id;
		rule = edit->places.inverse().after(rule);
	}
	const Names &rules = (*tables_->groups)[group].rules;
	return rule < rules.size() ? rules[rule] : std::string_view();
}

std::size_t CompiledPolicy::group_count() const
{
	return tables_->groups->size();
}

const std::shared_ptr<const Resolved> &CompiledPolicy::resolved() const
{
	return tables_->resolved;
}

CompiledPolicy CompiledPolicy::names_alone() const
{
	return CompiledPolicy(std::make_shared<Tables>(Tables{{}, tables_->groups, tables_->edits}));
}

nw_decision walk(const CompiledPolicy &policy, const model::Packet &query)
{
	return walk(policy, query, {});
}

nw_decision walk(const CompiledPolicy &policy, const model::Packet &query, const IsGranted &is_granted)
{
	const Classifier &tables = policy.classifier();
	const auto dropped = [](std::uint8_t verdict) {
		return nw_decision{verdict, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0, NW_NO_RULE};
	};
	const auto is_taken = [&](const Address &address) { // by the numbers of IPv6
		return tables.families != 0 && address.is_ipv4() && address.to_ipv4() >= NW_IPV6_FIRST;
	};
	if (!query.is_of_one_family() || is_taken(query.source) || is_taken(query.destination))
		return dropped(NW_VERDICT_dropped_martian);
	if (!query.source.is_ipv4() && tables.families == 0)
		return dropped(NW_VERDICT_dropped_external_source);
	const Ruling ruling = classify(tables, values_of(tables, query), is_granted, &query);
	if (!(ruling.inspection & NW_INSPECT_TLS))
		return decision_at(policy.decisions(), ruling);
	nw_decision undecided = dropped(NW_VERDICT_forwarded_in_xdp);
	undecided.flags =
		NW_DECISION_HAS_TLS | (ruling.inspection & NW_INSPECT_PROXY ? NW_DECISION_NEEDS_PROXY : 0);
	return undecided;
}

Disagreement disagree(const CompiledPolicy &from, const CompiledPolicy &to, std::size_t example_limit)
{
	if (!from.tables().compile_sample && !to.tables().compile_sample)
		return disagree(from.classifier(), to.classifier(), example_limit);
	if (from.resolved() && to.resolved() && from.resolved()->written == to.resolved()->written)
		return {{}, true};
	const auto sample_of = [](const CompiledPolicy &whole) {
		return whole.tables().compile_sample ? whole.tables().compile_sample() : whole;
	};
	const auto then = sample_of(from), now = sample_of(to);
	if (!then || !now)
		return {{}, false};
	// The samples of one policy are ordinary addresses in the other, so the real tables must confirm
	// each.
	Disagreement found = disagree(*then, *now, example_limit);
	const auto passes = [](const nw_decision &decision) {
		return decision.verdict == NW_VERDICT_forwarded_in_xdp;
	};
	std::erase_if(found.examples, [&](const Disagreement::Example &each) {
		return each.from.grant_set == 0 && each.to.grant_set == 0 &&
		       passes(walk(from, each.query)) == passes(walk(to, each.query));
	});
	return {std::move(found.examples), false};
}

} // namespace neuwerk::policy
