// Formats and parses RFC 3339 timestamps.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk {

// "2027-01-15T08:00:00.12Z": UTC, without zeros at the end of the fraction.
[[nodiscard]] std::string format_time(std::int64_t unix_ms);
[[nodiscard]] inline std::string format_time_s(std::int64_t unix_s)
{
	return format_time(unix_s * 1000);
}

// "20270115T080000Z": for names of files.
[[nodiscard]] std::string format_basic_time(std::int64_t unix_s);

// Returns the Unix time of a date-time with any offset, truncated to milliseconds, or nullopt if invalid.
[[nodiscard]] std::optional<std::int64_t> parse_time_ms(std::string_view text);

} // namespace neuwerk
