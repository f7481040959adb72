// Converts between RFC 3339 §5.6 and Unix time.
#include "base/timestamps.h"

#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>

namespace neuwerk {

namespace {

// Consumes `count` digits. Returns -1 if they are missing.
int take_digits(std::string_view &text, std::size_t count)
{
	if (text.size() < count)
		return -1;
	int value = 0;
	for (const char c : text.substr(0, count)) {
		if (c < '0' || c > '9')
			return -1;
		value = value * 10 + (c - '0');
	}
	text.remove_prefix(count);
	return value;
}

bool take_one_of(std::string_view &text, std::string_view choices)
{
	if (text.empty() || !choices.contains(text.front()))
		return false;
	text.remove_prefix(1);
	return true;
}

// ".5" is 500 ms; what is finer than a millisecond is cut. nullopt: a point without digits.
std::optional<int> take_fraction_ms(std::string_view &text)
{
	if (!take_one_of(text, "."))
		return 0;
	int value_ms = 0;
	int weight_ms = 100;
	bool has_digit = false;
	for (int digit; (digit = take_digits(text, 1)) >= 0; weight_ms /= 10) {
		value_ms += digit * weight_ms;
		has_digit = true;
	}
	return has_digit ? std::optional(value_ms) : std::nullopt;
}

std::optional<int> take_offset_minutes(std::string_view &text)
{
	if (take_one_of(text, "zZ"))
		return 0;
	const bool is_west = text.starts_with('-');
	if (!take_one_of(text, "+-"))
		return std::nullopt;
	const int hours = take_digits(text, 2);
	const bool has_colon = take_one_of(text, ":");
	const int minutes = take_digits(text, 2);
	if (hours < 0 || hours > 23 || !has_colon || minutes < 0 || minutes > 59)
		return std::nullopt;
	return (is_west ? -1 : 1) * (hours * 60 + minutes);
}

} // namespace

std::string format_basic_time(std::int64_t unix_s)
{
	std::string stamp = format_time_s(unix_s);
	std::erase_if(stamp, [](char each) { return each == '-' || each == ':'; });
	return stamp;
}

std::optional<std::int64_t> parse_time_ms(std::string_view text)
{
	using namespace std::chrono;
	const int year_number = take_digits(text, 4);
	bool is_good = year_number >= 0 && take_one_of(text, "-");
	const int month_number = take_digits(text, 2);
	is_good = is_good && take_one_of(text, "-");
	const int day_number = take_digits(text, 2);
	is_good = is_good && take_one_of(text, "tT "); // RFC 3339 allows a space instead of the T
	const int hour = take_digits(text, 2);
	is_good = is_good && take_one_of(text, ":");
	const int minute = take_digits(text, 2);
	is_good = is_good && take_one_of(text, ":");
	const int second = take_digits(text, 2);
	const auto fraction_ms = take_fraction_ms(text);
	const auto offset_minutes = take_offset_minutes(text);
	if (!is_good || month_number < 0 || day_number < 0 || hour < 0 || hour > 23 || minute < 0 ||
	    minute > 59 || second < 0 || second > 60 || !fraction_ms || !offset_minutes || !text.empty())
		return std::nullopt;
	const year_month_day date = year(year_number) / month(static_cast<unsigned>(month_number)) /
				    day(static_cast<unsigned>(day_number));
	if (!date.ok())
		return std::nullopt;
	const milliseconds time = sys_days(date).time_since_epoch() + hours(hour) + minutes(minute) +
				  seconds(second) + milliseconds(*fraction_ms) - minutes(*offset_minutes);
	return time.count();
}

std::string format_time(std::int64_t unix_ms)
{
	std::int64_t unix_s = unix_ms / 1000;
	std::int64_t fraction_ms = unix_ms % 1000;
	if (fraction_ms < 0) {
		fraction_ms += 1000;
		unix_s--;
	}
	const std::time_t seconds = unix_s;
	std::tm utc{};
	gmtime_r(&seconds, &utc);
	std::array<char, 64> written;
	std::string out(written.data(),
			std::strftime(written.data(), written.size(), "%Y-%m-%dT%H:%M:%S", &utc));
	if (fraction_ms != 0) {
		const int count =
			std::snprintf(written.data(), written.size(), ".%03d", static_cast<int>(fraction_ms));
		out.append(written.data(), static_cast<std::size_t>(count));
		out.erase(out.find_last_not_of('0') + 1);
	}
	return out + "Z";
}

} // namespace neuwerk
