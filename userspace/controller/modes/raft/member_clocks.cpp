// Treats the time of the majority as correct.
#include "controller/modes/raft/member_clocks.h"

#include "base/text.h"

#include <algorithm>
#include <cstdlib>

namespace neuwerk::daemon {

ClockHealth compare_clocks(const std::vector<std::int64_t> &ahead_ms)
{
	std::vector<std::int64_t> all = ahead_ms;
	all.push_back(0); // this one
	std::ranges::sort(all);
	const std::int64_t median_ms = all[(all.size() - 1) / 2];
	const auto has_majority = [&all](std::int64_t time_ms) {
		const auto agreeing = std::ranges::count_if(all, [time_ms](std::int64_t each) {
			return std::abs(each - time_ms) <= clock_offset_limit_ms;
		});
		return 2 * static_cast<std::size_t>(agreeing) > all.size();
	};
	ClockHealth health{.offset_ms = -median_ms, .correction_ms = 0, .detail = {}, .fault = {}};
	if (has_majority(0)) {
		health.detail =
			text(describe_offset(health.offset_ms), " the median of ", all.size(), " clocks");
	} else if (has_majority(median_ms)) {
		health.correction_ms = median_ms;
		health.fault = text("this node's clock is ", describe_offset(health.offset_ms),
				    " those of the other members: is its time synchronised?");
	} else {
		const auto distance = [](std::int64_t each) { return std::abs(each); };
		health.fault =
			text("this node's clock is ", describe_offset(-std::ranges::max(all, {}, distance)),
			     " another member's, and there is no majority to decide which is correct");
	}
	return health;
}

std::string describe_offset(std::int64_t offset_ms)
{
	const std::int64_t tenths = std::abs(offset_ms) / 100;
	return text(tenths / 10, '.', tenths % 10, " s ", offset_ms < 0 ? "behind" : "ahead of");
}

} // namespace neuwerk::daemon
