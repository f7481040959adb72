// Chooses the window of one node of a cut tree.
//
// A window is scored in halvings that are still to be done: the mean logarithm of its children's sizes, and a
// price for boxes that it leaves to the next tree and for copies.
#include "policy/classifier/box.h"

#include <bit>
#include <cmath>

namespace neuwerk::policy {

namespace {

constexpr std::uint32_t short_list_count = 4; // of boxes that a leaf holds at no price
constexpr double price_of_leaving = 1;
constexpr double price_of_doubling = 0.2;
constexpr double least_gain = 0.05;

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

class Chooser {
public:
	Chooser(std::span<const Box> boxes, double allowance)
	    : boxes_(boxes), allowance_(allowance), best_score_(log2_of(boxes.size()) - least_gain)
	{
	}

	// Windows begin and end at a bit in which the boxes differ, and hold no bit that is known.
	void try_field(std::uint32_t field, std::uint32_t known)
	{
		ranges_.clear();
		std::uint32_t varying = 0, bounded = 0;
		const std::uint32_t any = boxes_.front().range[field].first;
		for (const Box &box : boxes_) {
			const Interval range = ranges_.emplace_back(box.range[field]);
			varying |= (range.first ^ any) | (range.last ^ any);
			bounded |= range.first | ~range.last;
		}
		const std::uint32_t useful = varying & bounded & ~known;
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

	// The boxes that reach the most children leave first.
	Kept limit_copies(Window &window) const
	{
		std::array<Kept, NW_CUT_WIDTH_MAX + 1> by_reach{};
		for (const Interval range : ranges_) {
			const std::uint32_t reach = window.reach(range);
			Kept &those = by_reach[std::bit_width(reach - 1)];
			those.boxes++;
			those.copies += reach;
		}
		Kept kept = by_reach[0];
		for (std::uint32_t bits = 1; bits <= window.width; bits++) {
			if (static_cast<double>(kept.copies + by_reach[bits].copies) > allowance_)
				break;
			kept = {kept.boxes + by_reach[bits].boxes, kept.copies + by_reach[bits].copies};
			window.copy_limit = 1u << bits;
		}
		return kept;
	}

	// Over all copies, of the logarithm of the size of their child.
	double sum_of_halvings(const Window &window)
	{
		const std::uint32_t count = window.child_count();
		steps_.assign(count, 0);
		std::uint32_t size = 0;
		for (const Interval range : ranges_) {
			const std::uint32_t reach = window.reach(range);
			const std::uint32_t stays = reach <= window.copy_limit;
			const std::uint32_t first = window.child_of(range.first);
			steps_[first] += stays;
			steps_[(first + reach) & (count - 1)] -= stays;
			size += stays & (first + reach) >> window.width;
		}
		double sum = 0;
		for (const std::uint32_t step : steps_) {
			size += step;
			sum += size > short_list_count ? size * log2_of(size) : size;
		}
		return sum;
	}

	void score(Window window)
	{
		const Kept kept = limit_copies(window);
		if (kept.boxes == 0)
			return;
		const double share = static_cast<double>(kept.boxes) / static_cast<double>(boxes_.size());
		const double price = (1 - share) * (log2_of(boxes_.size()) + price_of_leaving) +
				     price_of_doubling * (log2_of(kept.copies * 16 / kept.boxes) - 4);
		if (price + share >= best_score_) // whatever its children look like
			return;
		const double score =
			price + share * sum_of_halvings(window) / static_cast<double>(kept.copies);
		if (score < best_score_) {
			best_score_ = score;
			best_ = window;
		}
	}

	std::span<const Box> boxes_;
	double allowance_;
	double best_score_;
	Window best_;
	std::vector<Interval> ranges_;     // of the field that is tried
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
