// Finds the end of a day in the time zone of this host, where a day can have 23 or 25 hours.
#include "period.h"

#include "base/spelling.h"
#include "base/text.h"
#include "client/client.h"

#include <algorithm>
#include <ctime>

namespace neuwerk::cli {

namespace {

bool is_day(std::string_view words)
{
	const std::string said = lower(trimmed(words));
	return said == "today" || said == "yesterday" ||
	       (std::ranges::count(said, '-') == 2 && !said.contains(':'));
}

std::int64_t last_second_of_day(std::time_t time)
{
	std::tm parts{};
	localtime_r(&time, &parts);
	parts.tm_mday++;
	parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
	parts.tm_isdst = -1;
	return std::mktime(&parts) - 1;
}

} // namespace

Result<std::int64_t> parse_bound_s(std::string_view option, std::string_view words, std::int64_t now_s)
{
	const auto time_s = parse_time_s(words, now_s);
	if (!time_s)
		return fail(ErrorKind::invalid_argument, text(option, ": ", time_s.error().what));
	return option == "--until" && is_day(words) ? last_second_of_day(*time_s) : *time_s;
}

} // namespace neuwerk::cli
