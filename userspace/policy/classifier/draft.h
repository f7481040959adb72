// The entries of a forest while some of them change, and tables for them without growing a tree.
//
// The trees stay those of the base. Boxes of an entry that is gone hold nothing any more, the others get
// their new orders. What is new, and what a gone entry hid, lies in a small diagram that is asked first.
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

	// The entry has its sets in `of`, and needs no grant. The last one holds every packet, and stays.
	void insert(std::size_t index, Entry entry, const Entries &of);
	void replace(std::size_t index, const Entry &entry, const Entries &of);
	void erase(std::size_t index);
	void set_rule_word(std::size_t index, std::uint32_t word) // of its decision
	{
		places_[index].rule_word = word;
	}

	// Fails where it takes a whole compilation: an entry of the diagram beside the trees is gone, or the
	// changes are too much for their diagram or for the budget.
	[[nodiscard]] Result<Classifier> compile(Budget budget) const;

	// As decisions_in_use() finds it; `compiled` is of this draft.
	[[nodiscard]] bool is_hidden(std::size_t index, const Classifier &compiled) const;

private:
	struct Place {
		std::uint32_t entry;      // of the base, or behind them of added_
		std::uint32_t base_order; // of its boxes in the trees; 0: it has none
		std::uint32_t rule_word;
	};
	class Patcher;

	const Classifier *base_;
	Entries added_; // numbers of sets go on behind those of the base
	std::vector<Place> places_;
};

} // namespace neuwerk::policy
