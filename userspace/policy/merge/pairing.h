// Finds the versions of each item of a list, also after a rename.
#pragma once

#include "policy/merge/sides.h"
#include "policy/merge/values.h"

#include <optional>
#include <vector>

namespace neuwerk::policy::merging {

using Ranks = ThreeWay<std::optional<std::size_t>>; // positions in the order of evaluation

struct Item {
	ThreeWay<Node> versions = {};
	Ranks ranks = {};
	// Both sides have removed it. A version is what that side has put in its place.
	bool is_replaced = false;
	// Where a side has removed it, the rank of a new item in its place.
	Ranks successors = {};
};

// Groups and rules are sorted by priority. Other items keep their order.
[[nodiscard]] std::vector<Node> in_evaluation_order(std::span<const Node> items, Kind kind);
[[nodiscard]] std::vector<Item> paired_items(const ThreeWay<Node> &lists, Kind kind);

} // namespace neuwerk::policy::merging
