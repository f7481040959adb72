// Chooses the window of one node of a cut tree.
//
// A window is scored in halvings that are still to be done: the mean logarithm of its children's sizes, and a
// price for boxes that it leaves to the next tree and for copies.
#include "policy/classifier/box.h"

#include <bit>
#include <cmath>
#include <numeric>
#include <utility>

namespace neuwerk::policy {

namespace {

constexpr std::uint32_t short_list_count = 4; // of boxes that a leaf holds at no price
constexpr double price_of_leaving = 1;
constexpr double price_of_doubling = 0.2;
constexpr double least_gain = 0.05;
constexpr double rounding_margin = 0.001;
constexpr std::size_t even_size_min = 12; // From this mean size on, children of equal size cost the least.

double log2_of(std::size_t count)
{
	static const auto table = [] {
		std::array<float, 1024> logarithms{};
		for (std::size_t i = 1; i < logarithms.size(); i++)
			logarithms[i] = std::log2(static_cast<float>(i));
		return logarithms;
	}();
	return count < table.size() ? table[count] : std::log2(static_cast<float>(count));
}

double child_cost(std::uint32_t size)
{
	return size > short_list_count ? size * log2_of(size) : size;
}

// A table spares the innermost loop an unpredictable branch.
std::span<const double> small_child_costs()
{
	static const auto table = [] {
		std::array<double, 1024> costs{};
		for (std::uint32_t size = 0; size < costs.size(); size++)
			costs[size] = child_cost(size);
		return costs;
	}();
	return table;
}

class Chooser {
public:
	Chooser(std::span<const Box> boxes, double allowance)
	    : boxes_(boxes), allowance_(static_cast<std::size_t>(allowance)),
	      best_score_(log2_of(boxes.size()) - least_gain)
	{
	}

	// Windows begin and end at a bit in which the boxes differ, and hold no bit that is known.
	void try_field(std::uint32_t field, std::uint32_t known)
	{
		if (best_score_ <= 1)
			return;
		collect_runs(field);
		std::uint32_t varying = 0, bounded = 0;
		const std::uint32_t any = unsorted_.front().range.first;
		for (const auto &[range, count] : unsorted_) {
			varying |= (range.first ^ any) | (range.last ^ any);
			bounded |= range.first | ~range.last;
		}
		const std::uint32_t useful = varying & bounded & ~known;
		if (useful == 0 || unsorted_.size() == 1) // No window separates equal ranges.
			return;
		sort_by_span();
		const auto widest = std::min<std::uint32_t>(NW_CUT_WIDTH_MAX, std::bit_width(boxes_.size()));
		for (std::uint32_t tops = useful; tops != 0 && best_score_ > 1; tops &= tops - 1) {
			const std::uint32_t end = static_cast<std::uint32_t>(std::countr_zero(tops)) + 1;
			const std::uint32_t floor = std::bit_width(known & ((1u << (end - 1)) - 1));
			std::uint32_t tried = end;
			for (const std::uint32_t width : {widest / 2, widest}) {
				std::uint32_t shift = std::max(floor, end - std::min(end, width));
				shift += static_cast<std::uint32_t>(std::countr_zero(useful >> shift));
				if (shift != tried)
					score({field, shift, end - shift});
				tried = shift;
			}
		}
	}

	[[nodiscard]] Window best() const
	{
		return best_;
	}

private:
	struct Kept {
		std::size_t boxes = 0, copies = 0;
	};

	// Neighbouring boxes with the same range. The boxes of one entry differ only where it has a list.
	struct Run {
		Interval range;
		std::uint32_t count;
	};

	void collect_runs(std::uint32_t field)
	{
		unsorted_.clear();
		unsorted_.reserve(boxes_.size());
		for (const Box &box : boxes_)
			if (!unsorted_.empty() && unsorted_.back().range == box.range[field])
				unsorted_.back().count++;
			else
				unsorted_.push_back({box.range[field], 1});
	}

	// A counting sort by the number of bits in last - first.
	void sort_by_span()
	{
		const auto bits_of = [](Interval range) { return std::bit_width(range.last - range.first); };
		span_ends_ = box_ends_ = {};
		for (const auto &[range, count] : unsorted_) {
			span_ends_[bits_of(range)]++;
			box_ends_[bits_of(range)] += count;
		}
		std::partial_sum(box_ends_.begin(), box_ends_.end(), box_ends_.begin());
		std::exclusive_scan(span_ends_.begin(), span_ends_.end(), span_ends_.begin(), 0u);
		runs_.resize(unsorted_.size());
		for (const Run &run : unsorted_)
			runs_[span_ends_[bits_of(run.range)]++] = run;
	}

	// Each of the other runs reaches more than 2^bits children, or all of them.
	[[nodiscard]] std::span<const Run> narrow_runs(const Window &window, std::uint32_t bits) const
	{
		return {runs_.data(), span_ends_[window.shift + bits]};
	}

	// Counts the boxes of those other runs.
	[[nodiscard]] std::size_t wide_count(const Window &window, std::uint32_t bits) const
	{
		return boxes_.size() - box_ends_[window.shift + bits];
	}

	// The boxes that reach the most children leave first.
	Kept limit_copies(Window &window)
	{
		const std::size_t wide = wide_count(window, window.width);
		by_reach_[window.width] = {wide, wide << window.width};
		for (const auto &[range, count] : narrow_runs(window, window.width)) {
			const std::uint32_t reach = window.reach(range);
			Kept &those = by_reach_[std::bit_width(reach - 1)];
			those.boxes += count;
			those.copies += std::size_t{reach} * count;
		}
		Kept kept = std::exchange(by_reach_[0], {}), sum = kept;
		for (std::uint32_t bits = 1; bits <= window.width; bits++) {
			const Kept more = std::exchange(by_reach_[bits], {});
			sum = {sum.boxes + more.boxes, sum.copies + more.copies};
			const bool fits = sum.copies <= allowance_;
			kept = {fits ? sum.boxes : kept.boxes, fits ? sum.copies : kept.copies};
			window.copy_limit <<= fits ? 1 : 0;
		}
		return kept;
	}

	// Over all copies, of the logarithm of the size of their child.
	double sum_of_halvings(const Window window)
	{
		const std::uint32_t count = window.child_count();
		steps_.assign(count, 0);
		auto size = static_cast<std::uint32_t>(
			window.copy_limit == count ? wide_count(window, window.width) : 0);
		for (const Run &run : narrow_runs(window, std::countr_zero(window.copy_limit))) {
			const std::uint32_t reach = window.reach(run.range);
			const std::uint32_t staying = run.count * (reach <= window.copy_limit);
			const std::uint32_t first = window.child_of(run.range.first);
			steps_[first] += staying;
			steps_[(first + reach) & (count - 1)] -= staying;
			size += staying * ((first + reach) >> window.width);
		}
		const std::span<const double> costs = small_child_costs();
		double sum = 0;
		for (const std::uint32_t step : steps_) {
			size += step;
			sum += size < costs.size() ? costs[size] : child_cost(size);
		}
		return sum;
	}

	// Whether the boxes that must leave are enough to make the window lose. It reads no range: a span
	// with `bits` bits above the shift reaches more than 2^(bits - 1) children.
	[[nodiscard]] bool has_too_many_wide(const Window &window) const
	{
		std::size_t leaving = wide_count(window, window.width);
		if (leaving == boxes_.size())
			return true;
		if (leaving << window.width <= allowance_)
			leaving = 0;
		std::size_t copies = boxes_.size() - wide_count(window, 0);
		for (std::uint32_t bits = 1; bits < window.width; bits++) {
			copies += (wide_count(window, bits - 1) - wide_count(window, bits)) *
				  ((std::size_t{1} << (bits - 1)) + 1);
			if (copies > allowance_) { // `copy_limit` is at most 2^bits
				leaving = wide_count(window, bits);
				break;
			}
		}
		return static_cast<double>(leaving) * (log2_of(boxes_.size()) + price_of_leaving - 1) >=
		       static_cast<double>(boxes_.size()) * (best_score_ - 1 + rounding_margin);
	}

	void score(Window window)
	{
		if (has_too_many_wide(window))
			return;
		const Kept kept = limit_copies(window);
		if (kept.boxes == 0)
			return;
		const double share = static_cast<double>(kept.boxes) / static_cast<double>(boxes_.size());
		const double price = (1 - share) * (log2_of(boxes_.size()) + price_of_leaving) +
				     price_of_doubling * (log2_of(kept.copies * 16 / kept.boxes) - 4);
		const std::size_t mean_size = kept.copies >> window.width;
		const double least_halvings =
			mean_size < even_size_min ? 1 : log2_of(mean_size) - rounding_margin;
		if (price + share * least_halvings >= best_score_) // whatever its children look like
			return;
		const double score =
			price + share * sum_of_halvings(window) / static_cast<double>(kept.copies);
		if (score < best_score_) {
			best_score_ = score;
			best_ = window;
		}
	}

	std::span<const Box> boxes_;
	std::size_t allowance_;
	double best_score_;
	Window best_;
	std::vector<Run> unsorted_, runs_;                  // of the field that is tried
	std::array<std::uint32_t, 33> span_ends_{};         // in `runs_`, by the bits of the span
	std::array<std::uint32_t, 33> box_ends_{};          // the same, counted in boxes
	std::array<Kept, NW_CUT_WIDTH_MAX + 1> by_reach_{}; // limit_copies() leaves it empty
	std::vector<std::uint32_t> steps_; // by how much a child is larger than the one before, modulo 2^32
};

} // namespace

Window choose_window(std::span<const Box> boxes, const FieldBits &known, double allowance)
{
	if (boxes.size() <= short_list_count)
		return {};
	Chooser chooser(boxes, allowance);
	for (const nw_field field :
	     {NW_FIELD_DESTINATION, NW_FIELD_SOURCE, NW_FIELD_SERVICE, NW_FIELD_SOURCE_PORT})
		chooser.try_field(field, known[field]);
	return chooser.best();
}

} // namespace neuwerk::policy
