// Compiles entries into a forest (abi/forest.h): long lists become classes, entries become boxes, boxes
// become trees. Entries that need a grant or a set, are too many boxes, or fit no tree go to a diagram beside
// them.
#include "policy/classifier/compile.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "policy/classifier/forest.h"
#include "policy/classifier/work_bound.h"

#include <cstring>
#include <numeric>

namespace neuwerk::policy {

namespace {

constexpr std::size_t boxes_per_entry = 4; // on average; with more, lists become classes
constexpr std::size_t copies_per_box = 3;
constexpr std::size_t lists_per_free_box = 64; // the box allowance of lists where classes do not help
constexpr std::size_t words_per_box = 6;       // with its share of the cuts
constexpr std::size_t head_node_count = 1 + NW_PASS_COUNT;

using Sets = std::array<std::span<const Intervals>, NW_FIELD_COUNT>;

double box_count_of(const Entry &entry, const Sets &sets)
{
	double count = 1;
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		count *= static_cast<double>(sets[field][entry.set[field]].size());
	return count;
}

class Planter {
public:
	Planter(const Entries &all, Budget budget, Work &work) : all_(all), budget_(budget), work_(work)
	{
		std::ranges::copy(all.sets, sets_.begin());
	}

	Result<Classifier> run()
	{
		if (all_.entries.size() >= std::min<std::size_t>(budget_.decisions, NW_ORDER_NONE))
			return fail(ErrorKind::resource_exhausted,
				    text("more than ", budget_.decisions, " decisions"),
				    ErrorCause::too_many_decisions);
		make_classes();
		for (const nw_pass pass : {NW_PASS_FIRST, NW_PASS_AUDIT})
			if (!grow(pass))
				return fail(ErrorKind::resource_exhausted,
					    text("more than ", budget_.nodes, " nodes"),
					    ErrorCause::too_many_nodes);
		std::vector<nw_policy_node> nodes((words_.size() + NW_NODE_WORDS - 1) / NW_NODE_WORDS);
		// Classes get a separate diagram, because they must share no node with the main one.
		Diagram of_classes(budget_, std::move(nodes));
		for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
			if (classes_[field])
				head_.classes[field] = of_classes.add_field(static_cast<nw_field>(field),
									    classes_[field]->slices);
		if (of_classes.problem())
			return std::unexpected(*of_classes.problem());
		nodes = of_classes.take_nodes();
		notes_.first_rest_node = nodes.size();
		Diagram diagram(budget_, std::move(nodes), decisions_of(all_.entries));
		for (const nw_pass pass : {NW_PASS_FIRST, NW_PASS_AUDIT})
			add_rest(pass, diagram);
		auto tables = NW_TRY(tables_of(diagram, NW_REF_FOREST, work_));
		for (const Words &roots : roots_) // This comes last, to spare a rejected policy its cost.
			mark_needed_trees(roots, words_);
		std::memcpy(tables.nodes.data(), words_.data(), words_.size() * sizeof words_[0]);
		std::memcpy(tables.nodes.data(), &head_, sizeof head_);
		notes_.end_of_rest = tables.nodes.size();
		std::ranges::sort(notes_.hidings);
		notes_.is_tight =
			work_.is_half_spent() || tables.nodes.size() > std::size_t{budget_.nodes} / 16 * 15;
		tables.notes = notes_;
		return tables;
	}

private:
	[[nodiscard]] double box_count(const Sets &sets) const
	{
		double count = 0;
		for (const Entry &entry : all_.entries)
			count += box_count_of(entry, sets);
		return count;
	}

	[[nodiscard]] double usual_box_count() const
	{
		return static_cast<double>(all_.entries.size() * boxes_per_entry + budget_.shape.free_boxes);
	}

	// Returns how many boxes fit into the remaining nodes.
	[[nodiscard]] std::size_t box_capacity() const
	{
		const std::size_t words = std::size_t{budget_.nodes} * NW_NODE_WORDS;
		return (words - std::min(words, words_.size())) / words_per_box;
	}

	// Each field with classes costs every packet a search: it has to be worth a third of the boxes.
	void make_classes()
	{
		for (std::size_t field = 0; field < NW_FIELD_COUNT && box_count(sets_) > usual_box_count();
		     field++) {
			std::optional<Classes> classes = classes_of(all_.sets[field], field_max[field]);
			if (!classes)
				continue;
			Sets numbered = sets_;
			numbered[field] = classes->sets;
			if (3 * box_count(numbered) > 2 * box_count(sets_))
				continue;
			classes_[field] = std::move(classes);
			sets_[field] = classes_[field]->sets;
		}
	}

	// Returns the most boxes that one entry may expand to, so that the total stays within the limit.
	[[nodiscard]] double largest_product() const
	{
		std::vector<double> counts;
		for (const Entry &entry : all_.entries)
			counts.push_back(box_count_of(entry, sets_));
		std::ranges::sort(counts);
		const double limit =
			usual_box_count() +
			static_cast<double>(
				std::min(box_capacity() / 2, budget_.shape.free_boxes * lists_per_free_box));
		double sum = 0;
		for (const double count : counts) {
			sum += count;
			if (sum > limit)
				return count - 1;
		}
		return counts.back();
	}

	bool grow(nw_pass pass)
	{
		if (pass == NW_PASS_AUDIT && !all_.has_audit_rules)
			return true;
		Boxes boxes;
		std::vector<std::uint32_t> &rest = rest_[pass];
		const double largest = largest_product();
		for (std::uint32_t order = 1; order <= all_.entries.size(); order++) {
			const Entry &entry = all_.entries[order - 1];
			if (pass == NW_PASS_AUDIT ? !entry.in_audit_pass : entry.is_only_in_audit_pass())
				continue;
			if (entry.decision.grant_set != 0 || entry.address_set != 0 ||
			    box_count_of(entry, sets_) > largest)
				rest.push_back(order);
			else
				each_box(entry, sets_, [&](const Ranges &range) {
					boxes.push_back({range, order});
					return true;
				});
		}
		const std::size_t copy_limit =
			std::min(boxes.size() * copies_per_box + budget_.shape.free_boxes,
				 box_capacity() - std::min(box_capacity(), boxes.size()));
		const auto trees = grow_trees(std::move(boxes), budget_.shape.trees, copy_limit,
					      std::size_t{budget_.nodes} * NW_NODE_WORDS, words_);
		for (const Box &box : trees.left)
			rest.push_back(box.order);
		std::ranges::sort(rest);
		rest.erase(std::ranges::unique(rest).begin(), rest.end());
		for (const std::uint32_t order : rest)
			if (const nw_decision &decision = all_.entries[order - 1].decision;
			    pass == NW_PASS_FIRST && decision.grant_set == 0)
				work_.left_over.push_back(model::Decider::of(decision));
		if (!trees.fit)
			return false;
		std::ranges::copy(trees.roots, &words_[std::size_t{NW_NODE_WORDS} * (1 + pass)]);
		roots_[pass] = trees.roots;
		head_.pass[pass].trees = (1u << trees.roots.size()) - 1;
		notes_.hidings.insert(notes_.hidings.end(), trees.hidings.begin(), trees.hidings.end());
		return true;
	}

	void add_rest(nw_pass pass, Diagram &diagram)
	{
		head_.pass[pass].rest_least =
			rest_[pass].empty() ? std::uint32_t{NW_ORDER_NONE} : rest_[pass].front();
		if (rest_[pass].empty())
			return;
		notes_.rest.insert(notes_.rest.end(), rest_[pass].begin(), rest_[pass].end());
		Entries rest;
		for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
			rest.sets[field].assign(sets_[field].begin(), sets_[field].end());
		const auto add = [&](const Entry &entry, std::uint32_t order) {
			rest.entries.push_back({entry.set, entry.decision, false, false, entry.group, false,
						entry.address_set});
			rest.entries.back().decision.audit_rule = order;
			rest.entries.back().has_empty_tls = entry.has_empty_tls;
		};
		for (const std::uint32_t order : rest_[pass])
			add(all_.entries[order - 1], order);
		add(all_.entries.back(), NW_ORDER_NONE); // it holds every packet
		spend_if_too_complex(rest, work_);
		head_.pass[pass].rest = add_entries(rest, diagram, work_);
	}

	const Entries &all_;
	Budget budget_;
	Work &work_;
	std::array<std::optional<Classes>, NW_FIELD_COUNT> classes_;
	Sets sets_; // of the entries, or of their classes
	Words words_ = Words(head_node_count * NW_NODE_WORDS);
	std::array<Words, NW_PASS_COUNT> roots_;
	nw_forest head_ = {};
	ForestNotes notes_;
	std::array<std::vector<std::uint32_t>, NW_PASS_COUNT> rest_; // orders
};

} // namespace

Result<Classifier> compile_forest(const Entries &entries, Budget budget, Work &work)
{
	return Planter(entries, budget, work).run();
}

} // namespace neuwerk::policy
