// Represents sets of numbers as sorted intervals.
#pragma once

#include "base/ip.h"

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
[[nodiscard]] Intervals intersection(const Intervals &a, const Intervals &b);
[[nodiscard]] Intervals complement(const Intervals &intervals, std::uint32_t max);
[[nodiscard]] Intervals intervals_of(const std::vector<Network> &prefixes); // only of the IPv4 prefixes

} // namespace neuwerk::policy
