// Tests the output of reads while the cluster has no leader.
#include "client/stale_reads.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "test_world.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

const std::string notice = text("neuwerkctl: warning: ", old_answer_notice, '\n');
const std::string no_leader = R"({"error":"leader unknown"})";
const Headers no_leader_code{{std::string(error_code_header), "no_leader"}};

} // namespace

TEST_CASE("a possibly stale response is printed unchanged, with one warning")
{
	TestWorld ctl;
	ctl.answer(200, R"({"default_policy":"deny"})", {{"x-cluster-stale", "true"}});
	CHECK(ctl({"policy", "get"}) == 0);
	CHECK(ctl.out == "{\n  \"default_policy\": \"deny\"\n}\n");
	CHECK(ctl.error == notice);
	CHECK(ctl.answer(200, R"({"default_policy":"deny"})")({"policy", "get"}) == 0);
	CHECK(ctl.error.empty());
}

TEST_CASE("without a leader, a leader-only read is repeated with local consistency")
{
	TestWorld ctl;
	ctl.answer(503, no_leader, no_leader_code).answer(200, R"({"members":[]})");
	CHECK(ctl({"cluster", "members", "list"}) == 0);
	CHECK(ctl.requests.back().path == "/api/v1/cluster/members?consistency=local");
	CHECK(ctl.error == notice);

	// A request is not repeated if that cannot help, or if it changes or grants something.
	ctl.requests.clear();
	CHECK(ctl.answer(503, no_leader, no_leader_code)
		      .answer(503, no_leader, no_leader_code)({"policy", "history"}) == 8);
	CHECK(ctl.error.starts_with("neuwerkctl: leader unknown; "));
	CHECK(ctl.answer(503, R"({"error":"performance mode is disabled"})")({"audit", "list"}) == 8);
	CHECK(ctl.answer(503, no_leader, no_leader_code)({"policy", "confirm"}) == 8);
	CHECK(ctl.requests.size() == 4);
	CHECK(ctl.requests.back().path == "/api/v1/policy/confirm");
}

TEST_CASE("the error code decides, whatever the message says")
{
	TestWorld ctl;
	for (int i = 0; i < 2; i++)
		ctl.answer(503, R"({"error":"reworded"})", {{"x-neuwerk-error", "no_leader"}});
	CHECK(ctl({"cluster", "members", "list"}) == 8);
	CHECK(ctl.requests.size() == 2);
	CHECK(ctl.error.contains("reworded; the cluster has no quorum"));

	CHECK(ctl.answer(503, no_leader,
			 {{"x-neuwerk-error", "of_a_later_release"}})({"policy", "confirm"}) == 8);
	CHECK(ctl.error == "neuwerkctl: leader unknown\n");
}
