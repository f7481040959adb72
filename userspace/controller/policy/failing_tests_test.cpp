// Checks for each kind of write whether a failing policy test refuses it or only warns.
#include "controller/policy/failing_tests.h"

#include "base/text.h"
#include "controller/policy/policy_controller_fixture.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

std::string expects_allow(std::string_view name, int port)
{
	return text(R"({"name":")", name, R"(","from":"10.0.0.5","to":"198.51.100.7","proto":"udp","dport":)",
		    port, R"(,"expect":"allow"})");
}

std::string tested_policy(std::string_view action, const std::string &tests = expects_allow("dns", 53))
{
	return text(R"({"default_policy":")", action, R"(","source_groups":[],"tests":[)", tests, "]}");
}

bool warns_of_dns(const Result<PolicyWritten> &written)
{
	return written && written->warnings.size() == 1 &&
	       written->warnings[0].starts_with("inherited policy test 'dns' fails: expected allow");
}

bool is_refused_by(const Result<PolicyWritten> &written, std::string_view test)
{
	return !written && written.error().kind == ErrorKind::invalid_argument &&
	       written.error().what.starts_with(text("policy test '", test, "' fails: "));
}

// Revision 1 allows everything. Revision 2 denies everything, and its inherited test fails.
struct WithFailingTest : ControllerFixture {
	WithFailingTest()
	{
		start();
		REQUIRE(write(tested_policy("allow")));
		REQUIRE(warns_of_dns(write(deny_all)));
	}
};

} // namespace

TEST_CASE_FIXTURE(WithFailingTest, "null tests and a write under a name inherit the tests too")
{
	CHECK(warns_of_dns(write(R"({"default_policy":"deny","source_groups":[],"tests":null})")));
	CHECK(write(allow_all).value().warnings.empty());
	CHECK(warns_of_dns(control->write({.document = deny_all, .name = "edge"})));
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(WithFailingTest, "a program can write back a policy whose test already fails")
{
	const std::string read = repository.state.record.document;
	const auto again = write(read);
	REQUIRE(warns_of_dns(again));
	CHECK(again->unchanged);
	CHECK(warns_of_dns(write(R"({"x-owner":"net",)" + read.substr(1))));
	CHECK(repository.state.record.revision == 3);
}

TEST_CASE_FIXTURE(WithFailingTest, "a program is refused for a failing test that it adds, changes or breaks")
{
	const std::string two = expects_allow("dns", 53) + ',' + expects_allow("ntp", 123);
	CHECK(is_refused_by(write(tested_policy("deny", two)), "ntp"));
	CHECK(is_refused_by(write(tested_policy("deny", expects_allow("dns", 853))), "dns"));
	REQUIRE(write(allow_all));
	CHECK(is_refused_by(write(tested_policy("deny")), "dns"));
	CHECK(is_open());
}

TEST_CASE_FIXTURE(WithFailingTest, "a person is refused for every failing test in the document")
{
	const std::string read = repository.state.record.document;
	CHECK(is_refused_by(control->write({.document = read, .is_by_hand = true}), "dns"));
	CHECK(is_refused_by(control->write({.document = read, .is_yaml = true}), "dns"));
}

TEST_CASE_FIXTURE(WithFailingTest, "a rollback returns to a revision whose test fails")
{
	REQUIRE(write(allow_all));
	CHECK(warns_of_dns(control->take_back(3, "rollout", "", "")));
	CHECK_FALSE(is_open());
	REQUIRE(write(tested_policy("allow", "")));
	CHECK(warns_of_dns(control->roll_back(2, "alice", "")));
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(WithFailingTest, "a revision whose test fails returns when its successor is not confirmed")
{
	REQUIRE(write(allow_all, 60));
	REQUIRE(is_open());
	pass(61);
	CHECK(repository.state.record.revision == 4);
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "a member, a restart and a data plane enforce a policy whose test fails")
{
	start();
	REQUIRE(write(allow_all));
	write_elsewhere(tested_policy("deny"));
	restart();
	CHECK(control->status().enforced_revision == 2);
	CHECK_FALSE(is_open());

	ControllerFixture data_plane;
	data_plane.make_control();
	REQUIRE(data_plane.control->start(two_arm(), two_ports()));
	CHECK(data_plane.control->adopt(repository.state.record, {}));
	CHECK(data_plane.control->status().enforced_revision == 2);
}

TEST_CASE_FIXTURE(ControllerFixture, "a node without records imports its copy of a policy whose test fails")
{
	files.content[copy_path] = tested_policy("deny");
	start();
	CHECK(repository.state.record.source == "import");
	CHECK(repository.state.record.document == tested_policy("deny"));
}

TEST_CASE_FIXTURE(ControllerFixture, "a write names the first failing inherited tests and counts the rest")
{
	start();
	std::string tests = expects_allow("t1", 1);
	for (int port = 2; port <= 40; port++)
		tests += ',' + expects_allow(text('t', port), port);
	REQUIRE(write(tested_policy("allow", tests)));
	const std::vector<std::string> warnings = write(deny_all).value().warnings;
	REQUIRE(warnings.size() == test_warning_limit_count + 1);
	CHECK(warnings[9].starts_with("inherited policy test 't10' fails"));
	CHECK(warnings[10] == "inherited policy tests: 40 fail, and only the first 10 are listed");
}
