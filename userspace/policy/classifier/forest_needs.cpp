// Finds for each box the later trees that hold an earlier box which overlaps it: a packet that it holds needs
// no others. Most boxes need none, and end the search.
#include "policy/classifier/forest.h"

#include <bit>
#include <cstring>

namespace neuwerk::policy {

namespace {

constexpr int step_limit_count = 200; // for one box in one tree; beyond it the tree counts as needed

Box box_at(const Words &words, std::size_t word)
{
	nw_box stored;
	std::memcpy(&stored, &words[word], sizeof stored);
	const auto lane = [&](nw_field field, unsigned shift) {
		return Interval{static_cast<std::uint32_t>(stored.low >> shift) & field_max[field],
				static_cast<std::uint32_t>(stored.high >> shift) & field_max[field]};
	};
	return {{{{stored.source, stored.source + stored.source_span},
		  {stored.destination, stored.destination + stored.destination_span},
		  lane(NW_FIELD_SERVICE, 0),
		  lane(NW_FIELD_SOURCE_PORT, std::countr_zero(NW_LANES(0, 1)))}},
		static_cast<std::uint32_t>(stored.high >> NW_LANE_BITS)};
}

bool overlaps_earlier(const Words &words, __u64 cut, const Box &box, int &steps)
{
	if (NW_CUT_LEAST(cut) >= box.order)
		return false;
	const Window window{NW_CUT_FIELD(cut), NW_CUT_SHIFT(cut), NW_CUT_WIDTH(cut)};
	if (window.width == 0) {
		for (std::size_t i = 0; i < NW_CUT_SHIFT(cut); i++) {
			const Box other = box_at(words, NW_CUT_FIRST(cut) + i * NW_BOX_WORDS);
			if (other.order < box.order && overlap(other.range, box.range))
				return true;
		}
		return false;
	}
	const Interval range = box.range[window.field];
	steps -= static_cast<int>(window.reach(range));
	if (steps < 0)
		return true;
	for (std::uint32_t i = 0; i < window.reach(range); i++) {
		const std::uint32_t child = (window.child_of(range.first) + i) & (window.child_count() - 1);
		if (overlaps_earlier(words, words[NW_CUT_FIRST(cut) + child], box, steps))
			return true;
	}
	return false;
}

void mark_below(__u64 cut, std::span<const __u64> roots, std::size_t tree, Words &words)
{
	if (NW_CUT_WIDTH(cut) != 0) {
		for (std::size_t child = 0; child < std::size_t{1} << NW_CUT_WIDTH(cut); child++)
			mark_below(words[NW_CUT_FIRST(cut) + child], roots, tree, words);
		return;
	}
	for (std::size_t i = 0; i < NW_CUT_SHIFT(cut); i++) {
		const std::size_t word = NW_CUT_FIRST(cut) + i * NW_BOX_WORDS;
		const Box box = box_at(words, word);
		for (std::size_t later = tree + 1; later < roots.size(); later++)
			if (int steps = step_limit_count; overlaps_earlier(words, roots[later], box, steps))
				words[word + offsetof(nw_box, low) / sizeof(__u64)] |=
					__u64{1} << (NW_LANE_BITS + later);
	}
}

} // namespace

void mark_needed_trees(std::span<const __u64> roots, Words &words)
{
	for (std::size_t tree = 0; tree + 1 < roots.size(); tree++)
		mark_below(roots[tree], roots, tree, words);
}

} // namespace neuwerk::policy
