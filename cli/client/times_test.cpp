// Tests the accepted notations of times and durations, and the errors for others.
#include "client/times.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <ctime>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

constexpr std::int64_t now_s = 1'797'742'267; // 2026-12-20T04:51:07Z, 05:51:07 in Berlin

struct Berlin {
	Berlin()
	{
		set("CET-1CEST,M3.5.0,M10.5.0/3");
	}
	~Berlin()
	{
		// NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
		unsetenv("TZ");
		tzset();
	}
	static void set(const char *zone)
	{
		// NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
		setenv("TZ", zone, 1);
		tzset();
	}
};

std::string moment(std::string_view words)
{
	const auto time = parse_time_s(words, now_s);
	return time ? cli::format_time(*time) : time.error().what;
}

} // namespace

TEST_CASE("a duration has units, one or several, short or as words")
{
	const struct {
		const char *words;
		std::uint64_t seconds;
	} rows[] = {{"90s", 90},        {"5m", 300},        {"15M", 900},       {"12h", 43200},
		    {"90d", 7'776'000}, {"1h30m", 5400},    {"1h 30min", 5400}, {"2 days", 172'800},
		    {"1w", 604'800},    {" 1 hour ", 3600}, {"1y", 31'536'000}, {"0s", 0}};
	for (const auto &row : rows) {
		CAPTURE(row.words);
		CHECK(parse_duration_s(row.words).value_or(~0ull) == row.seconds);
	}
	CHECK(parse_duration_s("90", 1) == 90);
	CHECK(parse_duration_s("7", 86400) == 604'800);
}

TEST_CASE("an invalid duration is refused with the cause")
{
	const struct {
		const char *words;
		const char *what;
	} rows[] = {
		{"5", "'5' has no unit: 5s, 5m or 5h?"},
		{"", "'' is not a duration such as 90s, 5m, 12h or 7d"},
		{"+5", "'+5' is not a duration such as 90s, 5m, 12h or 7d"},
		{"soon", "'soon' is not a duration such as 90s, 5m, 12h or 7d"},
		{"3 months",
		 "'3 months' is not a duration such as 90s, 5m, 12h or 7d: 'months' is not a unit"},
		{"1h30", "'1h30' is not a duration such as 90s, 5m, 12h or 7d"},
		{"99999999999999999999d",
		 "'99999999999999999999d' is not a duration such as 90s, 5m, 12h or 7d: it is too long"},
		{"99999999999w",
		 "'99999999999w' is not a duration such as 90s, 5m, 12h or 7d: it is too long"},
	};
	for (const auto &row : rows) {
		CAPTURE(row.words);
		const auto parsed = parse_duration_s(row.words);
		REQUIRE_FALSE(parsed);
		CHECK(parsed.error().what == row.what);
	}
}

TEST_CASE("a time is relative to now, a date, a time of day, or both of the latter")
{
	const Berlin berlin;
	const struct {
		const char *words;
		const char *moment;
	} rows[] = {
		{"1h", "2026-12-20T03:51:07Z"},
		{"1h ago", "2026-12-20T03:51:07Z"},
		{"-90m", "2026-12-20T03:21:07Z"},
		{"2 days ago", "2026-12-18T04:51:07Z"},
		{"now", "2026-12-20T04:51:07Z"},
		{"today", "2026-12-19T23:00:00Z"},
		{"yesterday", "2026-12-18T23:00:00Z"},
		{"2026-12-20", "2026-12-19T23:00:00Z"},
		{"2026-07-01", "2026-06-30T22:00:00Z"},
		{"2026-12-20 14:30", "2026-12-20T13:30:00Z"},
		{"2026-12-20T14:30:05", "2026-12-20T13:30:05Z"},
		{"2026-12-20T14:30:05.123Z", "2026-12-20T14:30:05Z"},
		{"2026-12-20 14:30 UTC", "2026-12-20T14:30:00Z"},
		{"2026-12-20T14:30:05+05:30", "2026-12-20T09:00:05Z"},
		{"03:15", "2026-12-20T02:15:00Z"},
		{"23:00", "2026-12-19T22:00:00Z"},
		{"1797742267", "2026-12-20T04:51:07Z"},
		{"@1797742267", "2026-12-20T04:51:07Z"},
		{"0", "1970-01-01T00:00:00Z"},
	};
	for (const auto &row : rows) {
		CAPTURE(row.words);
		CHECK(moment(row.words) == row.moment);
	}
}

TEST_CASE("an invalid time is refused, including a date that does not exist")
{
	CHECK(moment("60") == "'60' would be Unix time, in 1970: 60m or 60h?");
	for (const char *words :
	     {"", "soon", "2026-02-30", "2026-13-01", "2026-12-20x", "25:00", "14:61", "2026-12-20 14:30 XYZ",
	      "20.12.2026", "26-12-20", "12/20/2026", "2026-12"}) {
		CAPTURE(words);
		CHECK(moment(words) ==
		      std::string("'") + words +
			      "' is not a time such as 1h, 2026-12-20, '2026-12-20 14:30' or 14:30");
	}
}
