// Tests writes of clients that omit unsupported keys or rename the policy.
#include "controller/policy/policy_controller.h"

#include "controller/policy/policy_controller_fixture.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::string_view with_tests =
	R"({"default_policy":"allow","source_groups":[],"tests":[{"name":"dns","from":"10.0.0.5","to":"198.51.100.7",)"
	R"("proto":"udp","dport":53,"expect":"allow"}]})";

PolicyWrite named(std::string_view document, std::string name)
{
	PolicyWrite write{.document = document, .author = "terraform", .message = {}};
	write.name = std::move(name);
	return write;
}

} // namespace

TEST_CASE_FIXTURE(ControllerFixture,
		  "a client that omits the tests keeps them, and one that clears them deletes them")
{
	start();
	REQUIRE(write(with_tests));
	const auto again = write(allow_all);
	REQUIRE(again);
	CHECK(again->unchanged);
	CHECK(again->record.document == with_tests);

	const auto closed = write(deny_all);
	REQUIRE(closed);
	CHECK(closed->record.document.contains(R"("name":"dns")"));
	REQUIRE(closed->warnings.size() == 1);
	CHECK(closed->warnings[0].starts_with("inherited policy test 'dns' fails: expected allow, but "));
	CHECK_FALSE(is_open());

	REQUIRE(write(R"({"default_policy":"deny","source_groups":[],"tests":[]})"));
	REQUIRE(write(allow_all));
	CHECK(!repository.state.record.document.contains("expect"));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a failing test that the client sent is not blamed on the current policy")
{
	start();
	REQUIRE(write(with_tests));
	std::string sent(with_tests);
	sent.replace(sent.find("allow"), 5, "deny");
	const auto refused = write(sent);
	REQUIRE_FALSE(refused);
	CHECK(!refused.error().what.contains("revision"));
}

TEST_CASE_FIXTURE(ControllerFixture, "a YAML document and a reset inherit no keys")
{
	start();
	REQUIRE(write(with_tests));
	PolicyWrite file{.document = "default_policy: deny\nsource_groups: []\n", .is_yaml = true};
	REQUIRE(control->write(file));
	CHECK(repository.state.record.document == deny_all);

	const auto created = control->write(named(with_tests, "edge"));
	REQUIRE(created);
	REQUIRE(control->reset(created->record.id, "terraform"));
	CHECK(repository.state.record.document == deny_all);
}

TEST_CASE_FIXTURE(ControllerFixture, "the policy is renamed without a moment in which everything is denied")
{
	start();
	const auto old = control->write(named(allow_all, "edge"));
	REQUIRE(old);
	const auto renamed = control->write(named(allow_all, "border"));
	REQUIRE(renamed);
	CHECK(renamed->record.name == "border");
	CHECK(renamed->record.id != old->record.id);
	// A client that creates the new policy first deletes the old one afterwards.
	CHECK(control->reset(old->record.id, "terraform").error().kind == ErrorKind::not_found);
	CHECK(is_open());
	for (const policy::CompiledPolicy &each : enforcer.published)
		CHECK((&each == &enforcer.published.front() ||
		       policy::walk(each, {inside, outside, 17, 1, 53, 0, 0}).verdict ==
			       NW_VERDICT_forwarded_in_xdp));
}

TEST_CASE_FIXTURE(ControllerFixture, "another policy under another name does not overwrite the current one")
{
	start();
	REQUIRE(control->write(named(allow_all, "edge")));
	PolicyWrite other = named(deny_all, "border");
	const auto check = [&] {
		const auto refused = control->write(other);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::conflict);
		CHECK(refused.error().what == "policy name already exists: edge");
		CHECK(repository.state.record.name == "edge");
		CHECK(is_open());
	};
	check();
	other.document = allow_all;
	other.mode = "audit";
	check();
}

TEST_CASE_FIXTURE(ControllerFixture, "the order of hosts outlives them")
{
	constexpr std::string_view with_hosts =
		R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"ips":["10.0.0.5"]},)"
		R"("rules":[{"id":"r","action":"allow","match":{"hosts":["example.com"]}}]}]})";
	start();
	CHECK(write(with_hosts));
	REQUIRE(control->write({.target = api::RuleTarget{"g", "r", {}, true}}));
	CHECK(policy::parse(repository.state.record.document, policy::Syntax::json)
		      .value()
		      .asks_packet_order);
}

TEST_CASE_FIXTURE(ControllerFixture, "policy.dns_binding changes new documents, and no stored one")
{
	constexpr std::string_view loose =
		R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"ips":["10.0.0.5"]},"rules":[)"
		R"({"id":"r","action":"allow","match":{"dns_hostname":"^a$","dst_cidrs":["0.0.0.0/0"]}}]}]})";
	Config config = two_arm();
	config.policy.binds_strictly = false;
	start(config);
	REQUIRE(write(loose));
	restart();
	CHECK(is_open());
	REQUIRE(control->write({.document = R"({"action":"deny","match":{"proto":47}})",
				.target = api::RuleTarget{"g", "gre"}}));
	CHECK(is_open());
	PolicyWrite by_hand{.document = loose, .author = "alice", .message = ""};
	by_hand.is_by_hand = true; // A program's document would keep the keys that it omits.
	REQUIRE(control->write(by_hand));
	CHECK_FALSE(is_open());
	REQUIRE(control->roll_back(1, "alice", "", ""));
	CHECK(is_open());
	REQUIRE(control->write(by_hand)); // No release has converted it, so it need not have changed.
	CHECK_FALSE(is_open());
}
