// Builds the tables of a draft: it renumbers those of the base, and appends a diagram of the changes.
#include "policy/classifier/draft.h"

#include "policy/classifier/forest.h"

#include <cstring>

namespace neuwerk::policy {

class Draft::Patcher {
public:
	explicit Patcher(const Draft &draft)
	    : draft_(draft), base_(*draft.base_), orders_(base_.entries.entries.size() + 1)
	{
		for (std::uint32_t order = 1; order <= draft.size(); order++) {
			const std::uint32_t before = draft.places_[order - 1].base_order;
			if (before == 0)
				edited_.push_back(order);
			else
				orders_[before] = order;
			is_renumbered_ |= before != order;
		}
		for (const Hiding &hiding : base_.notes.hidings)
			if (orders_[hiding.by] == 0 && orders_[hiding.hidden] != 0)
				edited_.push_back(orders_[hiding.hidden]);
		std::ranges::sort(edited_);
		edited_.erase(std::ranges::unique(edited_).begin(), edited_.end());
	}

	Result<Classifier> run(Budget budget)
	{
		if (std::ranges::any_of(base_.notes.rest,
					[&](std::uint32_t order) { return orders_[order] == 0; }))
			return fail(ErrorKind::resource_exhausted, "a new diagram beside the trees");
		Work work(work_limit);
		Diagram diagram(budget);
		const std::array roots = {add_entries(edits_of(NW_PASS_FIRST), diagram, work),
					  add_entries(edits_of(NW_PASS_AUDIT), diagram, work)};
		auto edits = NW_TRY(tables_of(diagram, 0, work));
		const std::size_t node_count = base_.nodes.size() + edits.nodes.size();
		const std::size_t rest_count = base_.decisions.size() - orders_.size();
		if (node_count > budget.nodes ||
		    draft_.size() + rest_count >= std::min<std::size_t>(budget.decisions, NW_ORDER_NONE))
			return fail(ErrorKind::resource_exhausted, "more room in the maps");

		out_.root = NW_REF_FOREST;
		out_.families = base_.families;
		out_.decisions = decisions_of(draft_, rest_count);
		out_.nodes.reserve(node_count);
		out_.nodes.assign(base_.nodes.begin(), base_.nodes.end());
		std::memcpy(&head_, out_.nodes.data(), sizeof head_);
		if (is_renumbered_)
			renumber_trees();
		renumber_rest();
		if (!edited_.empty())
			append(edits, roots);
		std::memcpy(out_.nodes.data(), &head_, sizeof head_);
		return std::move(out_);
	}

private:
	// The decisions of the result contain only their order.
	[[nodiscard]] Entries edits_of(nw_pass pass) const
	{
		Entries edits;
		for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
			edits.sets[field].push_back(draft_.set(field, full_set));
		for (const std::uint32_t order : edited_) {
			Entry entry = draft_[order - 1];
			if (pass == NW_PASS_AUDIT ? !entry.in_audit_pass : entry.is_only_in_audit_pass())
				continue;
			for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
				if (std::uint32_t &number = entry.set[field]; number != full_set) {
					edits.sets[field].push_back(draft_.set(field, number));
					number = static_cast<std::uint32_t>(edits.sets[field].size() - 1);
				}
			edits.entries.push_back(
				{entry.set, {.audit_rule = order}, false, false, NW_NO_GROUP});
		}
		edits.entries.push_back({{}, {}, false, false, NW_NO_GROUP});
		return edits;
	}

	void append(const Classifier &edits, std::span<const std::uint32_t> roots)
	{
		const auto first = static_cast<std::uint32_t>(out_.nodes.size());
		const auto moved = [&](std::uint32_t ref) {
			return NW_REF_FIELD(ref) == NW_FIELD_DECISION
				       ? NW_REF(NW_FIELD_DECISION,
						edits.decisions[NW_REF_INDEX(ref)].audit_rule)
				       : ref + first;
		};
		for (nw_policy_node node : edits.nodes) {
			std::ranges::transform(node.ref, node.ref, moved);
			out_.nodes.push_back(node);
		}
		for (const nw_pass pass : {NW_PASS_FIRST, NW_PASS_AUDIT})
			head_.pass[pass].edits = moved(roots[pass]);
	}

	__u64 &word(std::size_t index)
	{
		return reinterpret_cast<nw_node_words *>(out_.nodes.data())[index / NW_NODE_WORDS]
			.word[index % NW_NODE_WORDS];
	}

	void renumber_trees()
	{
		for (const nw_pass pass : {NW_PASS_FIRST, NW_PASS_AUDIT})
			for (std::size_t tree = 0; head_.pass[pass].trees >> tree != 0; tree++)
				renumber(word(std::size_t{NW_NODE_WORDS} * (1 + pass) + tree));
	}

	// The least order below the cut.
	std::uint32_t renumber(__u64 &cut)
	{
		const std::size_t first = NW_CUT_FIRST(cut), width = NW_CUT_WIDTH(cut);
		std::uint32_t least = NW_ORDER_NONE;
		if (width == 0)
			for (std::size_t box = 0; box < NW_CUT_SHIFT(cut); box++)
				least = std::min(least, renumber_box(first + box * NW_BOX_WORDS));
		else
			for (std::size_t child = first; child < first + (std::size_t{1} << width); child++)
				if (NW_CUT_LEAST(word(child)) != NW_ORDER_NONE)
					least = std::min(least, renumber(word(child)));
		cut = NW_CUT(first, least, NW_CUT_SHIFT(cut), width, NW_CUT_FIELD(cut));
		return least;
	}

	std::uint32_t renumber_box(std::size_t first)
	{
		__u64 &high = word(first + offsetof(nw_box, high) / sizeof high);
		if (const std::uint32_t order = orders_[high >> NW_LANE_BITS]) {
			high = (high & ((__u64{1} << NW_LANE_BITS) - 1)) | __u64{order} << NW_LANE_BITS;
			return order;
		}
		word(first + offsetof(nw_box, low) / sizeof high) = NW_LANES(1, 0); // from service 1 up to 0
		high = NW_LANE_GUARDS | __u64{NW_ORDER_NONE} << NW_LANE_BITS;
		return NW_ORDER_NONE;
	}

	// Its decisions lie behind those of the entries, whose number has changed.
	void renumber_rest()
	{
		const auto shift =
			static_cast<std::uint32_t>(out_.decisions.size() - orders_.size()); // may wrap
		const auto moved = [&](std::uint32_t ref) {
			return NW_REF_FIELD(ref) == NW_FIELD_DECISION ? ref + shift : ref;
		};
		for (nw_policy_node &node : std::span(out_.nodes)
						    .first(base_.notes.end_of_rest)
						    .subspan(base_.notes.first_rest_node))
			std::ranges::transform(node.ref, node.ref, moved);
		for (auto &pass : head_.pass)
			if (pass.rest_least != NW_ORDER_NONE) {
				pass.rest = moved(pass.rest);
				pass.rest_least = orders_[pass.rest_least];
			}
		bool is_link = false;
		for (nw_decision decision : std::span(base_.decisions).subspan(orders_.size())) {
			if (is_link) {
				decision.rule += shift;
				decision.audit_rule += shift;
			} else if (decision.audit_rule != NW_ORDER_NONE) {
				decision.audit_rule = orders_[decision.audit_rule];
				decision.rule = out_.decisions[decision.audit_rule].rule;
			}
			is_link = decision.flags & NW_DECISION_HAS_GRANTS && decision.grant_set == 0;
			out_.decisions.push_back(decision);
		}
	}

	const Draft &draft_;
	const Classifier &base_;
	std::vector<std::uint32_t> orders_; // by order in the base; 0: removed
	std::vector<std::uint32_t> edited_; // orders that may be missing from the trees
	bool is_renumbered_ = false;
	nw_forest head_ = {};
	Classifier out_;
};

Draft::Draft(const Classifier &base) : base_(&base)
{
	const std::vector<Entry> &entries = base.entries.entries;
	places_.reserve(entries.size());
	for (std::uint32_t index = 0; index < entries.size(); index++)
		places_.push_back({index, index + 1, entries[index].decision.rule});
}

const Intervals &Draft::set(std::size_t field, std::uint32_t number) const
{
	const std::vector<Intervals> &first = base_->entries.sets[field];
	return number < first.size() ? first[number] : added_.sets[field][number - first.size()];
}

void Draft::insert(std::size_t index, Entry entry, const Entries &of)
{
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		if (std::uint32_t &number = entry.set[field]; number != full_set) {
			added_.sets[field].push_back(of.sets[field][number]);
			number = static_cast<std::uint32_t>(base_->entries.sets[field].size() +
							    added_.sets[field].size() - 1);
		}
	const auto number = static_cast<std::uint32_t>(base_->entries.entries.size() + added_.entries.size());
	added_.entries.push_back(entry);
	places_.insert(places_.begin() + static_cast<std::ptrdiff_t>(index),
		       {number, 0, entry.decision.rule});
}

void Draft::erase(std::size_t index)
{
	places_.erase(places_.begin() + static_cast<std::ptrdiff_t>(index));
}

// Where only the decision changes, the boxes stay.
void Draft::replace(std::size_t index, const Entry &entry, const Entries &of)
{
	const Entry old = (*this)[index];
	bool is_alike = old.in_audit_pass == entry.in_audit_pass &&
			old.is_only_in_audit_pass() == entry.is_only_in_audit_pass();
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		is_alike = is_alike && set(field, old.set[field]) == of.sets[field][entry.set[field]];
	const std::uint32_t base_order = is_alike ? places_[index].base_order : 0;
	erase(index);
	insert(index, entry, of);
	places_[index].base_order = base_order;
}

Result<Classifier> Draft::compile(Budget budget) const
{
	return Patcher(*this).run(budget);
}

} // namespace neuwerk::policy
