// Gives each IPv4 source the pool of the first NAT group, by priority, that contains it.
#include "policy/gateway/gateway.h"

#include "base/text.h"
#include "policy/model/order.h"

namespace neuwerk::policy {

Result<std::vector<nw_nat_range>> nat_ranges_of(const model::Policy &policy,
						std::span<const std::string> nat_groups)
{
	std::vector<nw_nat_range> ranges;
	if (nat_groups.empty())
		return ranges;
	Intervals unassigned = ipv4_numbers;
	for (const std::size_t index : by_priority(policy.source_groups)) {
		const model::SourceGroup &group = policy.source_groups[index];
		const auto named = std::ranges::find(nat_groups, group.id);
		if (named == nat_groups.end())
			continue;
		const Intervals members = intervals_of(group.sources.prefixes);
		for (const auto [first, last] : intersection(members, unassigned))
			ranges.push_back(
				{first, last, static_cast<std::uint32_t>(named - nat_groups.begin() + 1)});
		unassigned = intersection(unassigned, complement(members, field_max[NW_FIELD_SOURCE]));
	}
	if (ranges.size() > NW_NAT_RANGE_LIMIT)
		return fail(ErrorKind::resource_exhausted,
			    text("the groups with their own external addresses have ", ranges.size(),
				 " separate source ranges: the limit is ", int{NW_NAT_RANGE_LIMIT}));
	std::ranges::sort(ranges, {}, &nw_nat_range::first);
	return ranges;
}

} // namespace neuwerk::policy
