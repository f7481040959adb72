// Tests the stored form of a member's report, and which members are compared.
#include "features/member_reports/member_report.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

TEST_CASE("a report of format 1 is read, also with members of a later release")
{
	const std::string stored =
		R"({"format":1,"name":"gate2","zone":"site","gateway":true,"pair":false,"drained":true,)"
		R"("settings":{"dns.upstreams":"[192.0.2.1]"}})";
	CHECK(MemberReport::of(stored).value_or(MemberReport()).json() == stored);
	CHECK(MemberReport::of(R"({"format":1,"later":[],"settings":{"a":1},"drained":"x"})").has_value());
	for (const char *other : {"", "[]", R"({"format":2})"})
		CHECK_FALSE(MemberReport::of(other).has_value());
	const MemberReport large{.name = "large",
				 .settings = {{"a", std::string(MemberReport::limit_bytes, 'x')}}};
	CHECK(MemberReport::of(large.json()).value_or(MemberReport()).name == "large");
}

TEST_CASE("gateways are compared unless they are of two named zones or form a pair")
{
	MemberReport own{.name = "a",
			 .zone = "east",
			 .is_gateway = true,
			 .settings = {{"x", "1"}, {"y", "1"}, {"z", "1"}}};
	MemberReport other{.name = "b", .zone = "", .is_gateway = true, .settings = {{"x", "2"}, {"y", "1"}}};
	CHECK(own.differences(other) == std::vector<std::string>{"x is 1 here, but 2 on b"});
	other.zone = "west";
	CHECK(own.differences(other).empty());
	other.zone = "east";
	own.is_in_pair = true;
	CHECK(own.differences(other).size() == 1);
	other.is_in_pair = true;
	CHECK(own.differences(other).empty());
	other.is_in_pair = other.is_gateway = false;
	CHECK(own.differences(other).empty());
}

} // namespace neuwerk::daemon
