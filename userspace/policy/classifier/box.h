// Defines the elements of cut trees (abi/forest.h). A box has a range for each field, and a window is the bit
// range on which a node branches.
#pragma once

#include "abi/forest.h"
#include "policy/classifier/entries.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <vector>

namespace neuwerk::policy {

using Ranges = std::array<Interval, NW_FIELD_COUNT>;

struct Box {
	Ranges range;
	std::uint32_t order;
	std::uint32_t place = 0; // index in the tree's input list
};

using Boxes = std::vector<Box>; // by order

[[nodiscard]] inline bool covers(const Ranges &outer, const Ranges &inner)
{
	unsigned beyond_count = 0; // A sum needs no branch, which would be unpredictable here.
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++) {
		beyond_count += inner[field].first < outer[field].first;
		beyond_count += inner[field].last > outer[field].last;
	}
	return beyond_count == 0;
}

[[nodiscard]] inline bool overlap(const Ranges &a, const Ranges &b)
{
	bool meet = true;
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		meet &= a[field].first <= b[field].last && b[field].first <= a[field].last;
	return meet;
}

// Visits the boxes of an entry. Stops and returns false as soon as `visit` returns false.
bool each_box(const auto &set, auto &&visit)
{
	for (const Interval source : set(NW_FIELD_SOURCE))
		for (const Interval destination : set(NW_FIELD_DESTINATION))
			for (const Interval service : set(NW_FIELD_SERVICE))
				for (const Interval source_port : set(NW_FIELD_SOURCE_PORT))
					if (!visit(Ranges{source, destination, service, source_port}))
						return false;
	return true;
}

bool each_box(const Entry &entry, const auto &sets, auto &&visit)
{
	return each_box([&](nw_field field) -> const Intervals & { return sets[field][entry.set[field]]; },
			visit);
}

// Some bits of one field. Width 0: none.
struct Window {
	std::uint32_t field = 0, shift = 0, width = 0;
	std::uint32_t copy_limit = 1; // a box that reaches more children is left to the next tree

	[[nodiscard]] std::uint32_t child_count() const
	{
		return 1u << width;
	}
	[[nodiscard]] std::uint32_t child_of(std::uint32_t value) const
	{
		return value >> shift & (child_count() - 1);
	}
	// Returns how many children a range covers, from the child of its first value on, wrapping around.
	[[nodiscard]] std::uint32_t reach(Interval range) const
	{
		return std::min((range.last >> shift) - (range.first >> shift), child_count() - 1) + 1;
	}
};

using FieldBits = std::array<std::uint32_t, NW_FIELD_COUNT>;

// Returns the window that separates the boxes best, with at most `allowance` copies, among the bits that are
// not `known`. Its width is 0 if no window helps.
[[nodiscard]] Window choose_window(std::span<const Box> boxes, const FieldBits &known, double allowance);

} // namespace neuwerk::policy
