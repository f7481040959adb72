// Finds the entries of a forest that earlier ones shadow.
#include "policy/classifier/box.h"
#include "policy/classifier/draft.h"

namespace neuwerk::policy {

namespace {

constexpr std::size_t probe_limit_count = 512;    // for one entry
constexpr std::size_t probes_per_entry_count = 8; // on average, beyond those of a few entries
constexpr std::size_t spare_probe_count = 256 * probe_limit_count;

// Looks up a corner of an entry in the forest. If an earlier entry matches, its box is subtracted, and the
// remaining boxes are probed in the same way.
class Probe {
public:
	Probe(const Classifier &compiled, const Draft &entries)
	    : compiled_(compiled), all_(entries),
	      spare_(spare_probe_count + all_.size() * probes_per_entry_count)
	{
	}

	// It has no false positives.
	bool is_hidden(std::uint32_t order)
	{
		const Entry entry = all_[order - 1];
		const auto set = [&](nw_field field) -> const Intervals & {
			return all_.set(field, entry.set[field]);
		};
		left_ = std::min(spare_, probe_limit_count);
		const std::size_t before = left_;
		const bool hidden = each_box(set, [&](const Ranges &box) { return is_hidden(box, order); });
		spare_ -= before - left_;
		return hidden;
	}

private:
	bool is_hidden(Ranges box, std::uint32_t order)
	{
		if (left_ == 0)
			return false;
		left_--;
		Values corner;
		std::ranges::transform(box, corner.begin(), &Interval::first);
		const Ruling ruling = classify(compiled_, corner, {});
		const bool is_second_pass =
			all_[order - 1].audit_denies &&
			compiled_.decisions[ruling.decision].flags & NW_DECISION_ASKS_AUDIT;
		const std::uint32_t winner = is_second_pass ? ruling.audit : ruling.decision;
		if (winner >= order)
			return false;
		for (std::size_t field = 0; field < NW_FIELD_COUNT; field++) {
			const Intervals &set = all_.set(field, all_[winner - 1].set[field]);
			const std::uint32_t last =
				std::ranges::lower_bound(set, corner[field], {}, &Interval::last)->last;
			if (last >= box[field].last)
				continue;
			Ranges piece = box;
			piece[field].first = last + 1;
			if (!is_hidden(piece, order))
				return false;
			box[field].last = last;
		}
		return true;
	}

	const Classifier &compiled_;
	const Draft &all_;
	std::size_t spare_, left_ = 0;
};

} // namespace

bool Draft::is_hidden(std::size_t index, const Classifier &compiled) const
{
	return Probe(compiled, *this).is_hidden(static_cast<std::uint32_t>(index + 1));
}

// A diagram holds a decision of each rule that decides anything; a forest holds those of all.
std::vector<nw_decision> decisions_in_use(const Classifier &compiled)
{
	const std::vector<Entry> &entries = compiled.entries.entries;
	if (compiled.root != NW_REF_FOREST || entries.empty())
		return compiled.decisions;
	std::vector<nw_decision> decisions;
	const Draft unchanged(compiled);
	Probe probe(compiled, unchanged);
	for (std::uint32_t order = 1; order <= entries.size(); order++)
		if (!probe.is_hidden(order))
			decisions.push_back(entries[order - 1].decision);
	return decisions;
}

} // namespace neuwerk::policy
