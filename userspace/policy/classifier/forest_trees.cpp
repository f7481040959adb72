// Grows cut trees. A box that a window would copy too often is left to the next tree, so the number of copies
// is bounded before the first one is made. Below a cut, boxes are clipped to the region of their child.
#include "policy/classifier/forest.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <bit>
#include <cmath>
#include <cstring>
#include <string_view>
#include <utility>

namespace neuwerk::policy {

namespace {

constexpr double share_of_a_tree = 0.5;        // of the copies that are left
constexpr double share_of_a_node = 0.3;        // of the doublings that are left below it
constexpr std::size_t hiding_limit_count = 32; // of boxes that are compared with each other
constexpr std::size_t crowded_leaf_count = 4;  // what a leaf keeps of a list that is too long for it
constexpr __u64 empty_leaf = NW_CUT(0, NW_ORDER_NONE, 0, 0, 0);

// The bits that are common to all packets that reach a node.
struct Region {
	FieldBits known = {}, value = {};
	unsigned level = 0;
};

// The least number from `from` on whose `known` bits are `value`; beyond 32 bits where there is none.
std::uint64_t first_in(std::uint64_t from, std::uint64_t known, std::uint64_t value)
{
	const std::uint64_t differing = (from ^ value) & known;
	if (differing == 0)
		return from;
	const std::uint64_t top = std::bit_floor(differing), below = 2 * top - 1;
	if (value & top)
		return (from & ~below) | (value & below);
	return (((from | below | known) + 1) & ~known) | value;
}

// Returns false if the range becomes empty.
bool shrink(Interval &range, std::uint32_t known, std::uint32_t value)
{
	const std::uint64_t first = first_in(range.first, known, value);
	if (first > range.last)
		return false;
	range = {static_cast<std::uint32_t>(first),
		 ~static_cast<std::uint32_t>(first_in(~range.last, known, ~value & known))};
	return true;
}

std::span<Box> without_hidden(std::span<Box> boxes, std::vector<Hiding> &hidings)
{
	if (boxes.size() > hiding_limit_count)
		return boxes;
	std::size_t count = 0;
	for (const Box &box : boxes) {
		const std::span<Box> kept = boxes.first(count);
		const auto hider = std::ranges::find_if(
			kept, [&](const Box &earlier) { return covers(earlier.range, box.range); });
		if (hider == kept.end())
			boxes[count++] = box;
		else
			hidings.push_back({hider->order, box.order});
	}
	return boxes.first(count);
}

class Tree {
public:
	Tree(std::size_t box_count, std::size_t word_limit, Words &words, std::vector<Hiding> &hidings)
	    : is_left(box_count), word_limit_(word_limit), words_(words), hidings_(hidings)
	{
	}

	// `allowance`: boxes that its leaves may hold together.
	__u64 grow(std::span<Box> boxes, const Region &region, double allowance)
	{
		if (boxes.empty() || words_.size() > word_limit_)
			return empty_leaf;
		boxes = without_hidden(boxes, hidings_);
		const auto count = static_cast<double>(boxes.size());
		const double here = std::min(
			allowance, count * std::max(1.5, std::pow(allowance / count, share_of_a_node)));
		const Window window =
			region.level < NW_TREE_LEVELS ? choose_window(boxes, region.known, here) : Window();
		return window.width == 0 ? add_leaf(boxes) : add_cut(boxes, window, region, allowance);
	}

	std::vector<bool> is_left; // by Box::place
	std::size_t stored_count = 0;

private:
	__u64 add_leaf(std::span<const Box> boxes)
	{
		const std::size_t count = boxes.size() <= NW_LEAF_BOXES ? boxes.size() : crowded_leaf_count;
		const std::size_t first = words_.size();
		words_.resize(first + count * NW_BOX_WORDS);
		for (std::size_t i = 0; i < count; i++) {
			const nw_box stored = stored_form(boxes[i]);
			std::memcpy(&words_[first + i * NW_BOX_WORDS], &stored, sizeof stored);
		}
		stored_count += count;
		for (const Box &box : boxes.subspan(count))
			is_left[box.place] = true;
		return NW_CUT(first, boxes.front().order, count, 0, 0);
	}

	// The boxes of all children, one child after the other; `ends` says where each child's end.
	Boxes spread(std::span<const Box> boxes, const Window &window, std::vector<std::uint32_t> &ends)
	{
		const auto each_copy = [&](auto &&visit) {
			for (const Box &box : boxes) {
				const Interval range = box.range[window.field];
				const std::uint32_t reach = window.reach(range),
						    first = window.child_of(range.first);
				if (reach > window.copy_limit)
					is_left[box.place] = true;
				else
					for (std::uint32_t i = 0; i < reach; i++)
						visit((first + i) & (window.child_count() - 1), box);
			}
		};
		ends.assign(window.child_count(), 0);
		each_copy([&](std::uint32_t child, const Box &) { ends[child]++; });
		std::uint32_t count = 0;
		for (std::uint32_t &end : ends)
			count += std::exchange(end, count);
		Boxes copies(count);
		each_copy([&](std::uint32_t child, const Box &box) { copies[ends[child]++] = box; });
		return copies;
	}

	__u64 add_cut(std::span<const Box> boxes, const Window &window, const Region &region,
		      double allowance)
	{
		std::vector<std::uint32_t> ends;
		Boxes copies = spread(boxes, window, ends);
		const std::size_t first = words_.size();
		words_.resize(first + std::max<std::size_t>(window.child_count(), NW_BOX_WORDS));
		Region below = region;
		below.level++;
		const std::uint32_t field = window.field;
		below.known[field] |= (window.child_count() - 1) << window.shift;
		std::uint32_t least = NW_ORDER_NONE;
		for (std::uint32_t child = 0, begin = 0; child < ends.size(); begin = ends[child++]) {
			below.value[field] = region.value[field] | child << window.shift;
			std::size_t count = 0;
			for (std::uint32_t i = begin; i < ends[child]; i++)
				if (shrink(copies[i].range[field], below.known[field], below.value[field]))
					copies[begin + count++] = copies[i];
			const double share = static_cast<double>(count) / static_cast<double>(copies.size());
			const __u64 cut =
				grow(std::span(copies).subspan(begin, count), below, allowance * share);
			words_[first + child] = cut;
			least = std::min(least, NW_CUT_LEAST(cut));
		}
		return NW_CUT(first, least, window.shift, window.width, field);
	}

	std::size_t word_limit_;
	Words &words_;
	std::vector<Hiding> &hidings_;
};

// Of equal boxes the first one decides.
void drop_equal(Boxes &boxes, std::vector<Hiding> &hidings)
{
	const auto bytes_of = [](const Box &box) {
		return std::string_view(reinterpret_cast<const char *>(&box.range), sizeof box.range);
	};
	const auto hash = [&](std::uint32_t at) {
		return std::hash<std::string_view>()(bytes_of(boxes[at]));
	};
	const auto equal = [&](std::uint32_t a, std::uint32_t b) { return boxes[a].range == boxes[b].range; };
	// From the position of a kept box to the order of the last box with its ranges.
	boost::unordered_flat_map<std::uint32_t, std::uint32_t, decltype(hash), decltype(equal)> last_orders(
		boxes.size(), hash, equal);
	std::uint32_t count = 0;
	for (const Box box : boxes) {
		boxes[count] = box;
		const auto [last, is_new] = last_orders.try_emplace(count, box.order);
		if (is_new)
			count++;
		else
			hidings.push_back({std::exchange(last->second, box.order), box.order});
	}
	boxes.resize(count);
}

} // namespace

Trees grow_trees(Boxes boxes, std::size_t tree_limit, std::size_t copy_limit, std::size_t word_limit,
		 Words &words)
{
	Trees trees;
	drop_equal(boxes, trees.hidings);
	auto spare = static_cast<double>(copy_limit);
	while (!boxes.empty() && trees.roots.size() < tree_limit) {
		for (std::uint32_t place = 0; place < boxes.size(); place++)
			boxes[place].place = place;
		Tree tree(boxes.size(), word_limit, words, trees.hidings);
		Boxes shrinking = boxes;
		const auto count = static_cast<double>(boxes.size());
		trees.roots.push_back(
			tree.grow(shrinking, {}, count + std::max(0.0, spare) * share_of_a_tree));
		if (words.size() > word_limit)
			return {.left = std::move(boxes), .fit = false};
		std::erase_if(boxes, [&](const Box &box) { return !tree.is_left[box.place]; });
		spare -= static_cast<double>(tree.stored_count + boxes.size()) - count;
	}
	std::ranges::sort(trees.hidings);
	trees.hidings.erase(std::ranges::unique(trees.hidings).begin(), trees.hidings.end());
	trees.left = std::move(boxes);
	return trees;
}

} // namespace neuwerk::policy
