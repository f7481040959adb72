// Compares this node's wall clock with those of the other members. Tokens and certificates depend on it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::daemon {

inline constexpr std::int64_t clock_offset_limit_ms = 30'000;

struct ClockHealth {
	std::int64_t offset_ms = 0; // of this node's clock from the median of all members
	// To add to this clock for the time of the majority; 0 where it agrees, or where there is none.
	std::int64_t correction_ms = 0;
	std::string detail, fault; // empty fault: a majority agrees with this clock
};

// `ahead_ms`: how far the clock of each other member is ahead of this one, of those that are known.
[[nodiscard]] ClockHealth compare_clocks(const std::vector<std::int64_t> &ahead_ms);

// "3600.0 s ahead of", "0.2 s behind"
[[nodiscard]] std::string describe_offset(std::int64_t offset_ms);

} // namespace neuwerk::daemon
