// Runs `neuwerkctl feed preview` on standard input.
#include "test_world.h"

#include <doctest/doctest.h>

using namespace neuwerk::cli;

TEST_CASE("feed preview shows entries and omissions without an appliance")
{
	TestWorld ctl;
	ctl.standard_input = "192.0.2.1:443\na.example\n10.0.0.0/8\n\x1b[2Jb\n";
	REQUIRE(ctl({"feed", "preview", "-", "--limit", "1"}) == 0);
	for (const char *part :
	     {"format: plain\nentries: 2\n", "192.0.2.1/32", "and 1 more", "skipped: 1", "10.0.0.0/8"})
		CHECK_MESSAGE(ctl.out.find(part) != std::string::npos, ctl.out);
	CHECK(ctl.out.find('\x1b') == std::string::npos);
	CHECK(ctl.targets.empty());

	REQUIRE(ctl({"feed", "preview", "-", "--keep-reserved", "-o", "json"}) == 0);
	const Json entries = Json::parse(ctl.out).value()["entries"];
	REQUIRE(entries.items().size() == 3);
	CHECK(entries.items()[1].compact() ==
	      R"({"entry":"192.0.2.1/32","kind":"network","tcp_ports":[443],"udp_ports":[443],"expires":null,"position":1})");
}

TEST_CASE("feed preview fails for a list that is not in the given format")
{
	TestWorld ctl;
	ctl.standard_input = "192.0.2.1\n";
	CHECK(ctl({"feed", "preview", "-", "--list-format", "hosts"}) != 0);
	CHECK_MESSAGE(ctl.error.find("not a list in the format hosts") != std::string::npos, ctl.error);
	CHECK(ctl.out.empty());
}
