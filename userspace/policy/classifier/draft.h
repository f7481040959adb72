// Edits the entries of a forest, and produces tables without rebuilding the trees.
//
// The trees of the base are reused. The boxes of a removed entry are emptied, and the others are renumbered.
// New entries, and those that a removed entry shadowed, go into a small diagram that is searched first.
#pragma once

#include "policy/classifier/classifier.h"

namespace neuwerk::policy {

// Cheap to copy: twelve bytes an entry.
class Draft {
public:
	static constexpr std::uint64_t work_limit = 1u << 21; // of the small diagram: about 10 ms

	// `base` is a forest with its entries, and outlives this.
	explicit Draft(const Classifier &base);

	[[nodiscard]] std::size_t size() const
	{
		return places_.size();
	}
	[[nodiscard]] Entry operator[](std::size_t index) const
	{
		const Place &place = places_[index];
		const std::vector<Entry> &first = base_->entries.entries;
		Entry entry = place.entry < first.size() ? first[place.entry]
							 : added_.entries[place.entry - first.size()];
		entry.decision.rule = place.rule_word;
		return entry;
	}
	[[nodiscard]] const Intervals &set(std::size_t field, std::uint32_t number) const;

	// The entry has its sets in `of`, and must need no grant. The final catch-all entry must stay last.
	void insert(std::size_t index, Entry entry, const Entries &of);
	void replace(std::size_t index, const Entry &entry, const Entries &of);
	void erase(std::size_t index);
	void set_rule_word(std::size_t index, std::uint32_t word) // of its decision
	{
		places_[index].rule_word = word;
	}

	// Fails if a full compilation is needed: an entry of the forest's diagram was removed, or the changes
	// exceed the small diagram or the budget.
	[[nodiscard]] Result<Classifier> compile(Budget budget) const;

	// As decisions_in_use() finds it; `compiled` is of this draft.
	[[nodiscard]] bool is_hidden(std::size_t index, const Classifier &compiled) const;

private:
	struct Place {
		std::uint32_t entry;      // index into the base's entries, followed by added_
		std::uint32_t base_order; // of its boxes in the trees; 0: it has none
		std::uint32_t rule_word;
	};
	class Patcher;

	const Classifier *base_;
	Entries added_; // its set numbers continue after those of the base
	std::vector<Place> places_;
};

} // namespace neuwerk::policy
