// Converts query parameters to numbers and choices.
#include "features/status/query_reader.h"

#include "base/address.h"
#include "base/text.h"
#include "telemetry/usage/traffic_history.h"

#include <algorithm>

namespace neuwerk::daemon {

std::string QueryReader::text(std::string_view key) const
{
	return call_.query_value(key).value_or("");
}

std::int64_t QueryReader::number(std::string_view key, std::int64_t otherwise)
{
	const auto parsed = parse_number(text(key), INT64_MAX);
	if (!parsed && !text(key).empty())
		refuse(key, "a whole number that is not negative");
	return parsed ? static_cast<std::int64_t>(*parsed) : otherwise;
}

std::size_t QueryReader::limit(std::int64_t otherwise, std::size_t max)
{
	return std::clamp(static_cast<std::size_t>(number("limit", otherwise)), std::size_t{1}, max);
}

std::size_t QueryReader::choice(std::string_view key, const std::vector<std::string_view> &choices)
{
	std::string expected;
	for (std::size_t index = 0; index < choices.size(); index++) {
		if (text(key).empty() || text(key) == choices[index])
			return index;
		expected.append(index == 0 ? "" : " or ").append(choices[index]);
	}
	refuse(key, expected);
	return 0;
}

bool QueryReader::flag(std::string_view key)
{
	return choice(key, {"false", "true"}) == 1;
}

void QueryReader::refuse(std::string_view key, std::string_view expected)
{
	if (!refusal)
		refusal = api::error_response(
			400, neuwerk::text("invalid ", key, " value: ", text(key), ": expected ", expected));
}

std::size_t read_range(QueryReader &query)
{
	std::vector<std::string_view> choices;
	std::ranges::transform(usage::ranges, std::back_inserter(choices), &usage::Range::name);
	return query.choice("range", choices);
}

} // namespace neuwerk::daemon
