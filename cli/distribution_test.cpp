// Tests `neuwerkctl nodes` and `config push` against scripted responses.
#include "test_world.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

std::string progress_of(int version, int applied, int pending)
{
	return text(R"({"version":)", version, R"(,"nodes":{"total":3,"stale":1,"applied":)", applied,
		    R"(,"pending":)", pending,
		    R"(},"missing":[{"node_id":"c","hostname":"h","delivery":"stale","why":"not heard"}]})");
}

} // namespace

TEST_CASE("config push follows the revision through an election, and lists the nodes that lack it")
{
	TestWorld test;
	test.standard_input = "source_groups: []";
	test.pauses = 100;
	test.answer(200, R"({"Version":5,"Changes":["group:a removed"]})")
		.answer(200, progress_of(5, 1, 1))
		.answer(500, "")
		.answer(200, progress_of(4, 2, 0))
		.answer(200, progress_of(5, 2, 0));
	CHECK(test({"config", "push", "--yes", "--canary", "a&b", "--soak", "5m", "-"}) == 5);
	CHECK(test.requests.at(0).path == "/api/v1/config?canary=a%26b&soak=300");
	CHECK(test.out.starts_with(
		"group:a removed\nrevision 5: 1 of 3 data planes\nrevision 5: 2 of 3 data planes\nNOT ON"));
}

TEST_CASE("config push gives up on a node that never answers")
{
	TestWorld test;
	test.standard_input = "source_groups: []";
	test.pauses = 100;
	test.answer(200, R"({"Version":5})");
	for (int second = 0; second < 100; second++)
		test.answer(200, progress_of(5, 1, 1));
	CHECK(test({"config", "push", "--yes", "-"}) == 5);
	CHECK(test.pauses == 70);
}

TEST_CASE("config push follows a roll-out through a long restart of the control plane")
{
	TestWorld test;
	test.standard_input = "source_groups: []";
	test.pauses = 1000;
	test.answer(200, R"({"Version":5})").answer(200, R"({"version":5,"rollout":{"stage":1}})");
	for (int second = 0; second < 100; second++)
		test.answer(500, "");
	test.answer(200, progress_of(5, 3, 0));
	CHECK(test({"config", "push", "--yes", "--soak", "5m", "-"}) == 0);
	CHECK(test.out.contains("the control plane does not answer"));
}

TEST_CASE("config push ends with advice when the canary stays idle")
{
	TestWorld test;
	test.standard_input = "source_groups: []";
	test.pauses = 100;
	test.answer(200, R"({"Version":5})");
	for (int second = 0; second < 40; second++)
		test.answer(200, R"({"version":5,"rollout":{"waiting":"north is idle","blocked":true}})");
	CHECK(test({"config", "push", "--yes", "--canary", "north", "-"}) == 5);
	CHECK(test.error.contains("north is idle; run `neuwerkctl config promote`"));
}

TEST_CASE("an empty --canary is refused, and --soak needs a unit")
{
	TestWorld test;
	test.standard_input = "source_groups: []";
	CHECK(test({"config", "push", "--canary", "", "-"}) == 2);
	CHECK(test({"config", "push", "--soak", "5", "-"}) == 2);
	CHECK(test.requests.empty());
}

TEST_CASE("nodes watch repeats its request, and a host name cannot inject terminal escapes")
{
	TestWorld test;
	test.pauses = 1;
	test.answer(200, "[]").answer(200, R"([{"node_id":"north","hostname":"\u001b[2J"}])");
	CHECK(test({"nodes", "watch"}) == 0);
	CHECK(test.out.contains("north"));
	CHECK(!test.out.contains('\x1b'));
}
