// Parses times and durations in their common notations.
#include "client/times.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <ctime>
#include <optional>

namespace neuwerk::cli {

namespace {

constexpr std::uint64_t minute_s = 60, hour_s = 3600, day_s = 86400;
constexpr std::uint64_t duration_limit_s = 10'000 * 365 * day_s;
constexpr std::int64_t year_9999_s = 253'402'300'799;
// Smaller Unix times are in 1973 or earlier. `--since 60` is more likely a duration without its unit.
constexpr std::uint64_t first_plausible_s = 100'000'000;

struct Unit {
	std::string_view name; // in the singular where it is a word
	std::uint64_t seconds;
};
constexpr Unit units[] = {
	{"s", 1},       {"sec", 1},       {"second", 1},      {"m", minute_s},      {"min", minute_s},
	{"h", hour_s},  {"hr", hour_s},   {"d", day_s},       {"minute", minute_s}, {"hour", hour_s},
	{"day", day_s}, {"w", 7 * day_s}, {"y", 365 * day_s}, {"week", 7 * day_s},  {"year", 365 * day_s},
};

bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

// 0: there is no such unit.
std::uint64_t unit_of(std::string_view name)
{
	for (const Unit &unit : units)
		if (name == unit.name || (unit.name.size() > 1 && name.ends_with('s') &&
					  name.substr(0, name.size() - 1) == unit.name))
			return unit.seconds;
	return 0;
}

std::string_view take(std::string_view &rest, bool (*belongs)(char))
{
	const auto end = static_cast<std::size_t>(std::ranges::find_if_not(rest, belongs) - rest.begin());
	const std::string_view part = rest.substr(0, end);
	rest.remove_prefix(end);
	return part;
}

std::unexpected<Error> no_duration(std::string_view words, std::string_view cause)
{
	return fail(ErrorKind::invalid_argument,
		    text('\'', words, "' is not a duration such as 90s, 5m, 12h or 7d", cause));
}

// The civil fields of a zone-less time, in the zone of this host; nullopt: there is no such moment.
std::optional<std::int64_t> local_time(std::tm parts)
{
	const std::tm wanted = parts;
	parts.tm_isdst = -1;
	const std::time_t time = std::mktime(&parts);
	const bool is_same = parts.tm_mday == wanted.tm_mday && parts.tm_mon == wanted.tm_mon &&
			     parts.tm_min == wanted.tm_min;
	return is_same ? std::optional<std::int64_t>(time) : std::nullopt;
}

std::optional<std::int64_t> utc_time(std::tm parts)
{
	const std::tm wanted = parts;
	const std::time_t time = timegm(&parts);
	const bool is_same = parts.tm_mday == wanted.tm_mday && parts.tm_mon == wanted.tm_mon;
	return is_same ? std::optional<std::int64_t>(time) : std::nullopt;
}

// "+01:00", "-0530" in seconds east of Greenwich.
std::optional<std::int64_t> offset_of(std::string_view zone)
{
	std::string digits;
	for (const char c : zone.substr(1))
		if (c != ':')
			digits += c;
	if (digits.size() != 4 || !std::ranges::all_of(digits, is_digit))
		return std::nullopt;
	const std::int64_t minutes = std::stoi(digits.substr(0, 2)) * 60 + std::stoi(digits.substr(2));
	return (zone[0] == '-' ? -60 : 60) * minutes;
}

std::tm today(std::int64_t now_s)
{
	const std::time_t now = now_s;
	std::tm parts{};
	localtime_r(&now, &parts);
	parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
	return parts;
}

// Parses "14:30", "14:30:05" or "14:30:05.25", or returns false. `rest` receives the zone that follows.
bool read_clock(std::string_view words, std::tm &parts, std::string_view &rest)
{
	int count = 0;
	const std::string copy(words);
	// NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): so few digits cannot overflow
	if (std::sscanf(copy.c_str(), "%2d:%2d%n", &parts.tm_hour, &parts.tm_min, &count) != 2)
		return false;
	rest = words.substr(static_cast<std::size_t>(count));
	// NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): so few digits cannot overflow
	if (int more = 0; std::sscanf(copy.c_str() + count, ":%2d%n", &parts.tm_sec, &more) == 1)
		rest.remove_prefix(static_cast<std::size_t>(more));
	if (rest.starts_with('.')) {
		rest.remove_prefix(1);
		(void)take(rest, is_digit);
	}
	return parts.tm_hour >= 0 && parts.tm_hour < 24 && parts.tm_min >= 0 && parts.tm_min < 60 &&
	       parts.tm_sec >= 0 && parts.tm_sec <= 60;
}

// A date, a time of day of today, or both, with or without a zone.
std::optional<std::int64_t> calendar_time(std::string_view words, std::int64_t now_s)
{
	std::tm parts = today(now_s);
	bool is_of_today = true;
	std::string_view clock = words, zone;
	int year = 0, month = 0, day = 0, count = 0;
	// NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): so few digits cannot overflow
	if (std::sscanf(std::string(words).c_str(), "%4d-%2d-%2d%n", &year, &month, &day, &count) == 3) {
		if (year < 1970)
			return std::nullopt;
		is_of_today = false;
		parts = {};
		parts.tm_year = year - 1900;
		parts.tm_mon = month - 1;
		parts.tm_mday = day;
		clock = words.substr(static_cast<std::size_t>(count));
		if (!clock.empty() && clock[0] != ' ' && clock[0] != 't')
			return std::nullopt;
		clock.remove_prefix(clock.empty() ? 0 : 1);
	} else if (clock.empty()) {
		return std::nullopt;
	}
	if (!clock.empty() && !read_clock(clock, parts, zone))
		return std::nullopt;
	while (zone.starts_with(' '))
		zone.remove_prefix(1);
	if (zone.empty()) { // at 03:00, 23:00 was yesterday
		const auto time = local_time(parts);
		parts.tm_mday--;
		return is_of_today && time > now_s ? std::mktime(&parts) : time;
	}
	if (zone == "z" || zone == "utc" || zone == "gmt")
		return utc_time(parts);
	const auto offset = zone[0] == '+' || zone[0] == '-' ? offset_of(zone) : std::nullopt;
	const auto time = utc_time(parts);
	return offset && time ? std::optional(*time - *offset) : std::nullopt;
}

std::optional<std::int64_t> named_time(std::string_view words, std::int64_t now_s)
{
	std::tm day = today(now_s);
	if (words == "now")
		return now_s;
	if (words == "today")
		return local_time(day);
	if (words != "yesterday")
		return std::nullopt;
	day.tm_mday--; // mktime normalises day 0.
	day.tm_isdst = -1;
	return std::mktime(&day);
}

} // namespace

Result<std::uint64_t> parse_duration_s(std::string_view words, std::uint64_t bare_unit_s)
{
	const std::string said = lower(trimmed(words));
	std::string_view rest = said;
	if (rest.empty())
		return no_duration(words, "");
	std::uint64_t total_s = 0;
	while (!rest.empty()) {
		const std::string_view digits = take(rest, is_digit);
		const auto count = parse_number(digits, duration_limit_s);
		if (!count)
			return no_duration(words, digits.size() > 9 ? ": it is too long" : "");
		(void)take(rest, [](char c) { return c == ' '; });
		const std::string_view name = take(rest, [](char c) { return !is_digit(c) && c != ' '; });
		(void)take(rest, [](char c) { return c == ' '; });
		const bool is_bare = name.empty() && digits.size() == said.size();
		if (is_bare && bare_unit_s == 0)
			return fail(ErrorKind::invalid_argument, text('\'', words, "' has no unit: ", digits,
								      "s, ", digits, "m or ", digits, "h?"));
		const std::uint64_t unit_s = is_bare ? bare_unit_s : unit_of(name);
		if (unit_s == 0)
			return no_duration(words, name.empty() ? "" : text(": '", name, "' is not a unit"));
		if (*count > duration_limit_s / unit_s || total_s + *count * unit_s > duration_limit_s)
			return no_duration(words, ": it is too long");
		total_s += *count * unit_s;
	}
	return total_s;
}

Result<std::int64_t> parse_time_s(std::string_view words, std::int64_t now_s)
{
	std::string said = lower(trimmed(words));
	if (const auto number = parse_number(said.starts_with('@') ? said.substr(1) : said, year_9999_s)) {
		if (*number == 0 || *number >= first_plausible_s)
			return static_cast<std::int64_t>(*number);
		return fail(ErrorKind::invalid_argument,
			    text('\'', words, "' would be Unix time, in ", 1970 + *number / (365 * day_s),
				 ": ", said, "m or ", said, "h?"));
	}
	if (const auto time = named_time(said, now_s))
		return *time;
	if (const auto time = calendar_time(said, now_s))
		return *time;
	if (said.ends_with(" ago"))
		said.resize(said.size() - 4);
	if (said.starts_with('-'))
		said.erase(0, 1);
	if (const auto duration_s = parse_duration_s(said))
		return now_s - static_cast<std::int64_t>(*duration_s);
	return fail(ErrorKind::invalid_argument,
		    text('\'', words, "' is not a time such as 1h, 2026-12-20, '2026-12-20 14:30' or 14:30"));
}

std::string format_time(std::int64_t unix_s)
{
	const std::time_t time = unix_s;
	std::tm parts{};
	gmtime_r(&time, &parts);
	char words[40];
	std::strftime(words, sizeof words, "%Y-%m-%dT%H:%M:%SZ", &parts);
	return words;
}

} // namespace neuwerk::cli
