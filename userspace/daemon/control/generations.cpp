// What large policies are remembered by: names, without the tables.
#include "daemon/control/generations.h"

#include "base/heap.h"

#include <algorithm>
#include <vector>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t small_table_bytes = 256 << 10;

// Entries count, too: a policy whose first rule hides all others has small tables.
std::size_t bytes_of(const policy::CompiledPolicy &policy)
{
	const policy::Entries &all = policy.classifier().entries;
	std::size_t bytes = policy.nodes().size_bytes() + policy.decisions().size_bytes() +
			    std::span(all.entries).size_bytes();
	for (const auto &sets : all.sets)
		for (const policy::Intervals &set : sets)
			bytes += sizeof(policy::Intervals) + std::span(set).size_bytes();
	return bytes;
}

// How many rules of each group the decisions can point at.
std::vector<std::uint32_t> rule_counts_of(const policy::CompiledPolicy &policy)
{
	std::vector<std::uint32_t> counts;
	const auto count = [&](model::Decider decider) {
		const std::size_t group = model::index_of_group(decider.group);
		const std::uint32_t rule = decider.rule;
		if (group >= policy.group_count())
			return;
		if (group >= counts.size())
			counts.resize(group + 1u);
		if (rule != NW_GRANT_RULE && !policy.rule_name(decider).empty())
			counts[group] = std::max(counts[group], rule + 1);
	};
	for (const nw_decision &decision : policy.decisions()) {
		count(model::Decider::of(decision));
		count(model::Decider::of_audit(decision));
	}
	return counts;
}

// Groups without members compile to nothing but their names.
policy::CompiledPolicy names_of(const policy::CompiledPolicy &policy)
{
	model::Policy names{};
	for (const std::uint32_t rule_count : rule_counts_of(policy)) {
		const auto number = model::group_number_at(names.source_groups.size());
		model::SourceGroup &group = names.source_groups.emplace_back();
		group.id = policy.group_name({number, NW_NO_RULE});
		group.rules.resize(rule_count);
		for (std::uint32_t rule = 0; rule < rule_count; rule++)
			group.rules[rule].id = policy.rule_name({number, rule});
	}
	return policy::compile(names, {}, {}).value_or(policy);
}

} // namespace

void Generations::note_size(policy::CompiledPolicy &policy)
{
	const bool is_large = bytes_of(policy) > small_table_bytes;
	if (is_large)
		policy = names_of(policy);
	if (is_large_.exchange(is_large) || is_large)
		expect_free_memory();
}

} // namespace neuwerk::daemon
