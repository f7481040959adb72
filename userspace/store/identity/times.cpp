// Durations as the API writes them.
#include "store/identity/identity.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"

namespace neuwerk::identity {

namespace {

constexpr std::int64_t last_second = 253'402'300'799; // 9999-12-31T23:59:59Z
constexpr std::size_t echo_limit_bytes = 64;

// 0: not a unit.
std::int64_t seconds_of_unit(char unit)
{
	switch (unit) {
	case 's':
	case 'S':
		return 1;
	case 'm':
	case 'M':
		return 60;
	case 'h':
	case 'H':
		return 3600;
	case 'd':
	case 'D':
		return 86'400;
	default:
		return 0;
	}
}

std::unexpected<Error> invalid(std::string_view text)
{
	return fail(ErrorKind::invalid_argument,
		    text.size() > echo_limit_bytes
			    ? neuwerk::text("invalid ttl duration: ", text.size(), " characters")
			    : neuwerk::text("invalid ttl duration: ", text));
}

} // namespace

Result<std::int64_t> parse_ttl(std::string_view text, std::int64_t now_s)
{
	const std::string_view written = trimmed(text);
	if (written.empty())
		return default_ttl_s;
	const std::int64_t unit_s = seconds_of_unit(written.back());
	const std::string_view digits = unit_s == 0 ? written : written.substr(0, written.size() - 1);
	const auto count = parse_number(digits, INT64_MAX);
	if (!count)
		return invalid(written);
	if (*count == 0)
		return fail(ErrorKind::invalid_argument, "ttl must be positive");
	std::int64_t ttl_s = 0;
	if (__builtin_mul_overflow(static_cast<std::int64_t>(*count), unit_s == 0 ? 1 : unit_s, &ttl_s) ||
	    ttl_s > last_second - now_s)
		return fail(ErrorKind::invalid_argument, "ttl duration overflow");
	return ttl_s;
}

} // namespace neuwerk::identity
