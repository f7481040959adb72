// One packet through a compiled policy, step by step as the corridor does it.
#include "policy/compile.h"
#include "policy/grant_sets.h"

#include "path/decide.h"
#include "model/abi_address.h"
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
	return tables_->classifier.root;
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
	if (!query.is_ipv4())
		return {.verdict = NW_VERDICT_dropped_ipv6,
			.group = NW_NO_GROUP,
			.rule = NW_NO_RULE,
			.audit_group = NW_NO_GROUP,
			.audit_rule = NW_NO_RULE};
	nw_tuple tuple{};
	tuple.source = model::to_abi(query.source);
	tuple.destination = model::to_abi(query.destination);
	tuple.protocol = query.protocol;
	const bool has_ports = query.protocol == NW_PROTOCOL_TCP || query.protocol == NW_PROTOCOL_UDP;
	if (has_ports || query.protocol == NW_PROTOCOL_ICMP)
		tuple.source_port_be = NW_BE16(query.source_port);
	if (has_ports)
		tuple.destination_port_be = NW_BE16(query.destination_port);
	Values values;
	nw_decide_fields(&tuple, query.icmp_type, query.icmp_code, values.data());
	return decision_at(policy.decisions(), classify(policy.classifier(), values, is_granted));
}

Disagreement disagree(const CompiledPolicy &from, const CompiledPolicy &to, std::size_t example_limit)
{
	return disagree(from.classifier(), to.classifier(), example_limit);
}

} // namespace neuwerk::policy
