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
		CHECK_MESSAGE(ctl.out.contains(part), ctl.out);
	CHECK(!ctl.out.contains('\x1b'));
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
	CHECK_MESSAGE(ctl.error.contains("not a list in the format hosts"), ctl.error);
	CHECK(ctl.out.empty());
}

TEST_CASE("feed edit sends only the settings that its options name")
{
	TestWorld ctl;
	ctl.answer(200, R"({"name": "ads", "state": "current"})");
	REQUIRE(ctl({"feed", "edit", "ads", "--include-subdomains", "--without", "select"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      R"(PATCH /api/v1/feeds/ads {"include_subdomains":true,"select":[]})");
	CHECK(ctl({"feed", "edit", "ads"}) == 3);
	CHECK(ctl({"feed", "edit", "ads", "--keep-reserved", "--without", "keep-reserved"}) == 2);
	CHECK(ctl.requests.size() == 1);
}

TEST_CASE("feed add takes its settings from the catalogue, unless an option gives them")
{
	const std::string catalogue =
		R"([{"id": "ads", "licence": "MIT", "licence_url": "https://lists.example/terms", "format": "hosts",
		     "url": "https://lists.example/hosts", "interval_secs": 86400, "threat_severity": "none"}])";
	TestWorld ctl;
	ctl.answer(200, catalogue).answer(200, R"({"name": "mine", "state": "current"})");
	REQUIRE(ctl({"feed", "add", "mine", "--catalogue", "ads", "--threat", "low"}) == 0);
	const Json body = Json::parse(ctl.requests.back().body).value();
	CHECK(body["url"].text() == "https://lists.example/hosts");
	CHECK(body["format"].text() == "hosts");
	CHECK(body["interval_secs"].number() == 86400);
	CHECK(body["threat_severity"].text() == "low");
	CHECK_MESSAGE(ctl.error.contains("MIT"), ctl.error);

	ctl.requests.clear();
	ctl.answer(200, catalogue);
	CHECK(ctl({"feed", "add", "mine", "--catalogue", "adds"}) == 4);
	CHECK(ctl.requests.size() == 1);
	CHECK(ctl({"feed", "add", "mine", "--catalogue", "ads", "--url", "https://lists.example/"}) == 2);
}
