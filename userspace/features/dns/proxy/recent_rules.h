// Limits the event HostnameRuleUsed to about one for each rule and period.
#pragma once

#include "base/clock.h"
#include "telemetry/events/dns_events.h"

#include <utility>
#include <vector>

namespace neuwerk::names {

class RecentRules {
public:
	[[nodiscard]] bool is_first_use(Instant now, std::uint32_t generation, std::uint32_t group,
					std::uint32_t rule)
	{
		const auto period = now.time_since_epoch() / telemetry::HostnameRuleUsed::period;
		const Use use{static_cast<std::uint32_t>(period), generation, group, rule};
		return std::exchange(uses_[(group * 61 + rule) % slot_count], use) != use;
	}

private:
	static constexpr std::size_t slot_count = 16'384;
	using Use = std::array<std::uint32_t, 4>;
	std::vector<Use> uses_ = std::vector<Use>(slot_count);
};

} // namespace neuwerk::names
