// Sorts groups or rules into evaluation order.
#pragma once

#include <algorithm>
#include <numeric>
#include <vector>

namespace neuwerk::policy {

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
