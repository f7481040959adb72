// Finds one order for a merged list that keeps the order of both sides.
#pragma once

#include "policy/merge/pairing.h"

namespace neuwerk::policy::merging {

struct OrderedItem {
	Ranks ranks; // At least one side has it.
	bool denies = false;
	std::optional<std::int64_t> priority = {};
};

struct Order {
	std::vector<std::size_t> items;
	// No order keeps both sides' order without lifting a new allow over the other side's new deny.
	bool has_conflict = false;
};

// After a conflict, the items that both sides have are in the order of `preferred`.
[[nodiscard]] Order merged_order(std::span<const OrderedItem> items, Side preferred);

} // namespace neuwerk::policy::merging
