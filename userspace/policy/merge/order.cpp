// Orders the items that both sides have, and then puts each side's own items into the gaps between them.
#include "policy/merge/order.h"

#include <algorithm>
#include <ranges>

namespace neuwerk::policy::merging {

namespace {

using Indexes = std::vector<std::size_t>;
using Gap = ThreeWay<Indexes>;

class Ordering {
public:
	Ordering(std::span<const OrderedItem> items, Side preferred) : items_(items), preferred_(preferred)
	{
		for (const Side side : edited_sides) {
			for (std::size_t index = 0; index < items.size(); index++)
				if (items[index].ranks[side])
					all_[side].push_back(index);
			std::ranges::stable_sort(all_[side], {},
						 [&](std::size_t index) { return items[index].ranks[side]; });
			std::ranges::copy_if(all_[side], std::back_inserter(shared_[side]),
					     [this](std::size_t index) { return is_shared(index); });
		}
	}

	Order run()
	{
		Indexes shared = with_both_sides_moves();
		std::vector<Gap> gaps = gaps_between(shared);
		if (order_.has_conflict)
			gaps = gaps_between(shared = shared_[preferred_]);
		for (std::size_t place = 0; place < gaps.size(); place++) {
			append_gap(gaps[place]);
			if (place < shared.size())
				order_.items.push_back(shared[place]);
		}
		return std::move(order_);
	}

private:
	[[nodiscard]] bool is_shared(std::size_t index) const
	{
		return items_[index].ranks.mine && items_[index].ranks.theirs;
	}

	[[nodiscard]] Indexes places_in(const Indexes &order) const
	{
		Indexes places(items_.size());
		for (std::size_t place = 0; place < order.size(); place++)
			places[order[place]] = place;
		return places;
	}

	[[nodiscard]] bool is_in_base_order(std::span<const std::size_t> block) const
	{
		const auto rank_of = [this](std::size_t index) { return items_[index].ranks.base; };
		return std::ranges::is_sorted(block, {}, rank_of) && rank_of(block.front());
	}

	// A block is a shortest range in which both sides have the same items. Only one side may reorder it.
	Indexes with_both_sides_moves()
	{
		const Indexes their_places = places_in(shared_.theirs);
		Indexes merged;
		for (std::size_t place = 0, last = 0; place < shared_.mine.size(); place++) {
			last = std::max(last, their_places[shared_.mine[place]]);
			if (last != place)
				continue;
			const auto block_of = [&, first = merged.size()](Side side) {
				return std::span(shared_[side]).subspan(first, place + 1 - first);
			};
			const Side moved = is_in_base_order(block_of(Side::mine)) ? Side::theirs : Side::mine;
			order_.has_conflict |=
				block_of(moved).size() > 1 && !is_in_base_order(block_of(opposite(moved)));
			std::ranges::copy(block_of(moved), std::back_inserter(merged));
		}
		return merged;
	}

	// A side's own item goes after all that it follows there, and before all that it precedes. If the
	// other side has moved an item across it, a deny takes the earlier of the two places.
	std::vector<Gap> gaps_between(const Indexes &shared)
	{
		const Indexes places = places_in(shared);
		std::vector<Gap> gaps(shared.size() + 1);
		for (const Side side : edited_sides) {
			Indexes latest(items_.size());
			std::size_t bound = shared.size();
			for (const std::size_t index : all_[side] | std::views::reverse)
				latest[index] = bound =
					is_shared(index) ? std::min(bound, places[index]) : bound;
			std::size_t earliest = 0;
			for (const std::size_t index : all_[side]) {
				if (is_shared(index)) {
					earliest = std::max(earliest, places[index] + 1);
					continue;
				}
				order_.has_conflict |= earliest > latest[index];
				gaps[items_[index].denies ? latest[index] : earliest][side].push_back(index);
			}
		}
		return gaps;
	}

	// Explicit priorities decide first. Otherwise no allow goes before a deny of the other side.
	void append_gap(const Gap &gap)
	{
		const auto denies = [this](std::size_t index) { return items_[index].denies; };
		auto rest = gap.transform([](const Indexes &run) { return std::span(run); });
		auto deny_counts =
			gap.transform([&](const Indexes &run) { return std::ranges::count_if(run, denies); });
		const auto next_side = [&] {
			if (rest.mine.empty() || rest.theirs.empty())
				return rest.mine.empty() ? Side::theirs : Side::mine;
			const auto mine = items_[rest.mine[0]].priority,
				   theirs = items_[rest.theirs[0]].priority;
			if (mine && theirs && mine != theirs)
				return mine < theirs ? Side::mine : Side::theirs;
			for (const Side side : edited_sides)
				if (denies(rest[side][0]) || deny_counts[opposite(side)] == 0)
					return side;
			order_.has_conflict = true;
			return preferred_;
		};
		while (!rest.mine.empty() || !rest.theirs.empty()) {
			const Side side = next_side();
			order_.items.push_back(rest[side][0]);
			deny_counts[side] -= denies(rest[side][0]) ? 1 : 0;
			rest[side] = rest[side].subspan(1);
		}
	}

	std::span<const OrderedItem> items_;
	Side preferred_;
	ThreeWay<Indexes> all_, shared_; // in the order of each side
	Order order_;
};

} // namespace

Order merged_order(std::span<const OrderedItem> items, Side preferred)
{
	return Ordering(items, preferred).run();
}

} // namespace neuwerk::policy::merging
