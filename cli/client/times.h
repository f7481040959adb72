// Parses the times and durations of all neuwerkctl options.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::cli {

// Converts "90s", "5m", "1h30m", "2 days" or "1w" to seconds. Units are case-insensitive, and m is minutes. A
// bare number is multiplied by `bare_unit_s`, or refused as ambiguous if that is 0.
[[nodiscard]] Result<std::uint64_t> parse_duration_s(std::string_view words, std::uint64_t bare_unit_s = 0);

// A moment as Unix time in seconds: "1h" and "1h ago" lie before `now_s`; "2026-12-20", "2026-12-20 14:30",
// "14:30", "yesterday", "today" and "now" are in the time zone of this host; RFC 3339 names its own; a number
// is Unix time.
[[nodiscard]] Result<std::int64_t> parse_time_s(std::string_view words, std::int64_t now_s);

// "2026-12-20T14:30:00Z"
[[nodiscard]] std::string format_time(std::int64_t unix_s);

} // namespace neuwerk::cli
