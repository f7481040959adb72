// Tests entries as people write them, and the translation of patterns.
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/regex_entries.h"

#include <doctest/doctest.h>

namespace neuwerk::hosts {

TEST_CASE("letter case, blanks, a final dot and the IDN spelling do not matter")
{
	CHECK(parse_entry(" API.Example.COM. ") == "api.example.com");
	CHECK(parse_entry("*.BÜCHER.example") == "*.xn--bcher-kva.example");
	CHECK(parse_entry("._tcp.straße.de") == "._tcp.xn--strae-oqa.de");
	CHECK(parse_entry("dead.beef") == "dead.beef");
	CHECK(parse_name("bücher。example") == "xn--bcher-kva.example");
	CHECK_FALSE(parse_name("*.example.com"));
}

TEST_CASE("a refusal names the entry that was probably meant")
{
	const std::pair<std::string, std::string> rows[] = {
		{"https://user@api.example.com:8443/v1?x", "is a URL: write 'api.example.com'"},
		{"example.com:443", "has a port: write 'example.com'"},
		{R"((^|\.)example\.com$)", "is a regular expression: write '.example.com'"},
		{"*example.com", "write '.example.com'"},
		{"example*.co.uk", "write '.example.co.uk'"},
		{"**.example.com", "write '*.example.com'"},
		{"example.*", "top-level domain"},
		{"a.com, b.com", "its own list item"},
		{"192.0.2.1", "dst_ips"},
		{"2001:db8::/32", "dst_cidrs"},
		{"10.0.0.*", "dst_cidrs"},
		{"198.51.100.1O", "neither an address nor a hostname"},
		{"*-cdn.com", "write '.cdn.com'"},
		{"a..com", "each label"},
		{"＊.com", "each label"},
		{std::string(64, 'a') + ".com", "each label"},
		{"", "is not a hostname"}};
	for (const auto &row : rows) {
		const auto read = parse_entry(row.first).and_then(check_scope);
		REQUIRE_FALSE_MESSAGE(read, row.first);
		CHECK_MESSAGE(read.error().what.contains(row.second), read.error().what);
	}
}

TEST_CASE("a single label, and a wildcard directly below a public suffix, get a warning")
{
	CHECK(check_scope("any").value().ends_with("matches every name"));
	for (const char *entry :
	     {"*.com", ".co.uk", "*.github.io", "logs-*.s3.amazonaws.com", "*-aiplatform.googleapis.com"})
		CHECK(check_scope(entry).value().ends_with("is a public suffix"));
	for (const char *entry : {"*", "*.example.com", "s3-*.example.com", ".internal", "web-*.lan"})
		CHECK(check_scope(entry) == "");
}

TEST_CASE("a pattern becomes entries, with a name that it admitted by mistake")
{
	const auto read = [](const char *pattern) {
		const RegexEntries meaning = entries_of_regex(pattern);
		std::string out;
		for (const std::string &entry : meaning.entries)
			out += entry + ' ';
		return out + (meaning.matches_no_name ? "nothing"
			      : meaning.is_exact      ? "exactly"
						      : '~' + meaning.unintended);
	};
	CHECK(read(R"(^(apt|NPM)\.a\.com$)") == "apt.a.com npm.a.com exactly");
	CHECK(read(R"(^(.+\.)?a\.com$)") == ".a.com exactly");
	CHECK(read(R"(\.a\.com$)") == "*.a.com exactly");
	CHECK(read(".") == "* exactly");
	CHECK(read(R"(^s3-[a-z0-9]+\.a\.com$)") == "s3-*.a.com ~");
	CHECK(read(R"(^.*example\.com$)") == ".example.com ~evilexample.com");
	CHECK(read("^api.a.com$") == "api.a.com ~apixa.com");
	CHECK(read("^a|b$") == "~a.evil.test");
	CHECK(read("^a{2}$") == "~");
	for (const char *pattern : {"^https://a", R"(^a\.com\.$)", R"(^a\\.com$)", R"(^\.a\.com$)"})
		CHECK(read(pattern) == "nothing");
}

} // namespace neuwerk::hosts
