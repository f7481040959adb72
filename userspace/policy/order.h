// Sets of numbers as ordered intervals, and groups or rules in the order of evaluation.
#pragma once

#include "base/ip.h"

#include <algorithm>
#include <numeric>
#include <vector>

namespace neuwerk::policy {

struct Interval {
	std::uint32_t first;
	std::uint32_t last; // inclusive

	auto operator<=>(const Interval &) const = default;
};

// Ascending, disjoint, not adjacent.
using Intervals = std::vector<Interval>;

[[nodiscard]] Intervals merged(Intervals intervals);
[[nodiscard]] Intervals complement(const Intervals &intervals, std::uint32_t max);
[[nodiscard]] Intervals intervals_of(const std::vector<Network> &prefixes);

template <typename T>
std::vector<std::size_t> by_priority(const std::vector<T> &items)
{
	std::vector<std::size_t> order(items.size());
	std::iota(order.begin(), order.end(), std::size_t{0});
	std::stable_sort(order.begin(), order.end(),
			 [&](std::size_t a, std::size_t b) { return items[a].priority < items[b].priority; });
	return order;
}

} // namespace neuwerk::policy
