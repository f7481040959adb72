// Chooses between a diagram and a forest.
#include "policy/classifier/compile.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "policy/classifier/range_index.h"
#include "policy/classifier/work_bound.h"

#include <algorithm>
#include <bit>

namespace neuwerk::policy {

namespace {

constexpr std::uint64_t work_per_small_node = 2048; // what a diagram may cost before a forest is tried

// A few large policies fit as a diagram alone: those with many overlapping ranges, or in small maps.
Result<Classifier> compile_either(const Entries &entries, Budget budget, Work &work)
{
	if (work.is_spent()) // the entries are truncated
		return compile_diagram(entries, budget, work);
	Budget small = budget;
	small.nodes = std::min(budget.nodes, budget.shape.diagram_nodes);
	Work little(work_per_small_node * budget.shape.diagram_nodes);
	if (auto diagram = compile_diagram(entries, small, little))
		return diagram;
	Work beside_trees(Work::whole_limit / 4);
	auto forest = compile_forest(entries, budget, beside_trees);
	if (forest)
		return forest;
	work.left_over = std::move(beside_trees.left_over);
	spend_if_too_complex(entries, work);
	auto diagram = compile_diagram(entries, budget, work);
	const bool more_room_helps = work.is_spent() && !beside_trees.is_spent();
	return diagram || !more_room_helps ? diagram : forest;
}

std::size_t node_count_of(const Families &families)
{
	return families.source.empty() ? 0
				       : families.source.node_count() + families.destination.node_count() + 1;
}

// The `rule` of each decision is the number of an alias, or 0.
Result<Classifier> compile_aliases(std::span<const Alias> aliases, Budget budget, Work &work)
{
	Entries entries;
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		entries.sets[field].push_back({{0, field_max[field]}});
	std::vector<Intervals> &sources = entries.sets[NW_FIELD_SOURCE];
	for (const Alias &alias : aliases) {
		entries.entries.push_back({.set = {static_cast<std::uint32_t>(sources.size())},
					   .decision = {.rule = NW_REF_INDEX(alias.number)},
					   .group = NW_NO_GROUP,
					   .address_set = alias.set});
		sources.push_back(alias.clients);
	}
	entries.entries.push_back({.group = NW_NO_GROUP});
	return compile_diagram(entries, budget, work);
}

// Returns the value of nw_families::aliases.
std::uint32_t append_aliases(const Classifier &aliases, std::vector<nw_policy_node> &nodes)
{
	const auto moved = [&aliases, first = static_cast<std::uint32_t>(nodes.size())](std::uint32_t ref) {
		return NW_REF_FIELD(ref) == NW_FIELD_DECISION
			       ? NW_REF(NW_FIELD_DECISION, aliases.decisions[NW_REF_INDEX(ref)].rule)
			       : ref + first;
	};
	for (nw_policy_node node : aliases.nodes) {
		std::ranges::transform(node.ref, node.ref, moved);
		nodes.push_back(node);
	}
	return aliases.nodes.empty() ? 0 : moved(aliases.root);
}

void add_families(const Families &families, const Classifier &aliases, Classifier &tables)
{
	tables.nodes.reserve(tables.nodes.size() + node_count_of(families) + aliases.nodes.size());
	nw_families head{.source = families.source.append_to(tables.nodes),
			 .destination = families.destination.append_to(tables.nodes),
			 .root = tables.root,
			 .aliases = append_aliases(aliases, tables.nodes)};
	std::ranges::fill(head.ref, ~0u);
	tables.families = NW_REF(NW_FIELD_FAMILIES, tables.nodes.size());
	tables.nodes.push_back(std::bit_cast<nw_policy_node>(head));
}

} // namespace

void Work::charge(model::GroupNumber group, std::uint64_t units)
{
	spent_ += units;
	if (group == NW_NO_GROUP)
		return;
	if (group >= by_group_.size())
		by_group_.resize(group + 1u);
	by_group_[group] += units;
}

model::GroupNumber Work::busiest_group() const
{
	const auto busiest = std::max_element(by_group_.begin(), by_group_.end());
	return busiest == by_group_.end() ? NW_NO_GROUP
					  : static_cast<model::GroupNumber>(busiest - by_group_.begin());
}

namespace {

Result<Classifier> compile_with(decltype(compile_diagram) &compiler, Entries entries, Budget budget,
				Work &work)
{
	auto aliases = NW_TRY(entries.aliases.empty() ? Classifier()
						      : compile_aliases(entries.aliases, budget, work));
	const std::size_t range_nodes = node_count_of(entries.families) + aliases.nodes.size();
	const auto too_many = fail(ErrorKind::resource_exhausted, text("more than ", budget.nodes, " nodes"),
				   ErrorCause::too_many_nodes);
	if (range_nodes > budget.nodes)
		return too_many;
	budget.nodes -= static_cast<std::uint32_t>(range_nodes);
	auto classifier = compiler(entries, budget, work);
	if (!classifier) // its error has only the nodes that the ranges left
		return classifier.error().cause == ErrorCause::too_many_nodes ? too_many : classifier;
	if (range_nodes != 0)
		add_families(entries.families, aliases, *classifier);
	classifier->entries = std::move(entries);
	return classifier;
}

} // namespace

Result<Classifier> classifier_of(Entries entries, Budget budget, Work &work)
{
	auto classifier = compile_with(compile_either, std::move(entries), budget, work);
	if (classifier && classifier->families != 0) // The last sixteenth stays free for single-rule edits.
		add_range_index(*classifier, std::size_t{budget.nodes} / 16 * 15);
	return classifier;
}

Result<Classifier> diagram_of(Entries entries, Budget budget, Work &work)
{
	return compile_with(compile_diagram, std::move(entries), budget, work);
}

} // namespace neuwerk::policy
