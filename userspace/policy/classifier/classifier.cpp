// Chooses between a diagram and a forest.
#include "policy/classifier/compile.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

constexpr std::uint64_t work_per_small_node = 2048; // what a diagram may cost before a forest is tried

// A few large policies fit as a diagram alone: those with many overlapping ranges, or in small maps.
Result<Classifier> compile_either(const Entries &entries, Budget budget, Work &work)
{
	if (work.is_spent()) // it has cut the entries short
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
	auto diagram = compile_diagram(entries, budget, work);
	const bool more_room_helps = work.is_spent() && !beside_trees.is_spent();
	return diagram || !more_room_helps ? diagram : forest;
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

Result<Classifier> classifier_of(Entries entries, Budget budget, Work &work)
{
	auto classifier = compile_either(entries, budget, work);
	if (classifier)
		classifier->entries = std::move(entries);
	return classifier;
}

} // namespace neuwerk::policy
