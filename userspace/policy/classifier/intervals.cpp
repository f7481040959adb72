// Converts field values to sorted intervals, and combines them.
#include "policy/classifier/intervals.h"

#include "base/address.h"

#include <algorithm>

namespace neuwerk::policy {

Intervals merged(Intervals intervals)
{
	std::sort(intervals.begin(), intervals.end());
	Intervals out;
	for (const Interval &next : intervals) {
		const bool touches =
			!out.empty() && (next.first <= out.back().last || next.first - 1 == out.back().last);
		if (touches)
			out.back().last = std::max(out.back().last, next.last);
		else
			out.push_back(next);
	}
	return out;
}

Intervals intersection(const Intervals &a, const Intervals &b)
{
	if (a.size() > b.size())
		return intersection(b, a);
	Intervals out;
	for (const Interval &one : a)
		for (auto other = std::ranges::lower_bound(b, one.first, {}, &Interval::last);
		     other != b.end() && other->first <= one.last; ++other)
			out.push_back({std::max(one.first, other->first), std::min(one.last, other->last)});
	return out;
}

Intervals complement(const Intervals &intervals, std::uint32_t max)
{
	Intervals out;
	std::uint64_t next = 0;
	for (const Interval &interval : intervals) {
		if (interval.first > next)
			out.push_back({static_cast<std::uint32_t>(next), interval.first - 1});
		next = std::uint64_t{interval.last} + 1;
	}
	if (next <= max)
		out.push_back({static_cast<std::uint32_t>(next), max});
	return out;
}

Intervals intervals_of(const std::vector<Network> &prefixes)
{
	Intervals out;
	out.reserve(prefixes.size());
	for (const Network &prefix : prefixes) {
		if (!prefix.address.is_ipv4())
			continue;
		const std::uint32_t address = prefix.address.to_ipv4();
		const std::uint32_t mask = prefix.length == 0 ? 0 : ~std::uint32_t{0} << (32 - prefix.length);
		out.push_back({address & mask, address | ~mask});
	}
	return merged(std::move(out));
}

} // namespace neuwerk::policy
