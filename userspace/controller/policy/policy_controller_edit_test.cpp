// Tests single-rule edits with a leader and a follower that share a real store.
#include "base/text.h"
#include "controller/policy/policy_controller_fixture.h"
#include "controller/policy/policy_records.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::string_view allowing = R"({"action": "allow", "match": {"dst_ips": ["198.51.100.7"]}})";
constexpr std::string_view denying = R"({"action": "deny", "match": {"dst_ips": ["198.51.100.7"]}})";

// Too many rules for a small diagram; none of them is about `outside`.
std::string large_policy(std::string_view more = "")
{
	std::string rules;
	for (int i = 0; i < 700; i++)
		rules += text(i ? "," : "", R"({"id":"r)", i,
			      R"(","action":"allow","match":{"proto":"tcp","dst_ports":[)", i + 1,
			      R"(],"dst_ips":["203.0.)", i / 100, '.', i % 100 * 2, R"("]}})");
	return text(
		R"({"default_policy":"deny",)", more,
		R"("source_groups":[{"id":"g","mode":"enforce","sources":{"cidrs":["10.0.0.0/8"]},"rules":[)",
		rules, "]}]}");
}

struct Member : ControllerFixture {
	void open(PolicyRepository &records)
	{
		make_control();
		REQUIRE(control->start(two_arm(), two_ports()));
		REQUIRE(control->open_repository(records));
	}
	[[nodiscard]] bool has_whole_tables() const
	{
		return !enforcer.published.back().classifier().entries.entries.empty();
	}
};

struct Edits : Member {
	state::TemporaryStore store;
	PolicyRecords records{*store};

	Edits()
	{
		open(records);
		REQUIRE(write(large_policy()));
	}
	Result<PolicyWritten> set(const std::string &id, std::string_view rule, PolicyWrite write = {})
	{
		write.document = rule;
		write.target = {"g", id, {}, rule.empty()};
		return control->write(write);
	}
	std::size_t count_of(std::string_view prefix)
	{
		return (*store).list(prefix).value().size();
	}
	std::string rule_at(std::uint64_t revision, std::string_view id)
	{
		return policy::stored_rule(records.at(revision).value().document, "g", id).value_or("none");
	}
};

} // namespace

TEST_CASE_FIXTURE(Edits, "a document that is unloaded during a write is still compared and inherited from")
{
	const std::string padded = text(
		R"("source_groups":[{"id":"g","mode":"enforce","sources":{"cidrs":["10.0.0.0/8"]},"x-pad":")",
		std::string(4 << 20, 'x'), R"("}]})");
	REQUIRE(write('{' + padded));
	CHECK(write('{' + padded).value().unchanged);
	CHECK_FALSE(write("{"));
	CHECK(control->current_record().document.empty());
	REQUIRE(write(R"({"x-owner":"alice",)" + padded));
	CHECK(write(allow_all).value().record.document.contains("alice"));
}

TEST_CASE_FIXTURE(Edits, "a policy stays enforced and editable after a large successor was refused")
{
	const std::string pad = text(R"("x-pad":")", std::string(4 << 20, 'x'), R"(",)");
	REQUIRE(write(large_policy(pad)));
	pass(1);
	CHECK(copy->load().value() == policy::to_stored(records.at(2).value().document));
	CHECK_FALSE(write(large_policy(pad + R"("unknown":1,)")));
	CHECK(control->rule_count() == 700);
	const auto edited = set("r5", allowing);
	REQUIRE(edited);
	CHECK(edited->record.delta.base == 2);
	CHECK(edited->record.delta.bytes > records.at(2).value().document.size());
	CHECK(is_open());
}

TEST_CASE_FIXTURE(Edits, "confirming a large policy does not compile it again")
{
	REQUIRE(write(large_policy(text(R"("x-pad":")", std::string(4 << 20, 'x'), R"(",)")), 60));
	const std::uint32_t generation = enforcer.generation();
	REQUIRE(control->confirm("alice"));
	CHECK(enforcer.generation() == generation);
}

TEST_CASE_FIXTURE(Edits,
		  "an edit is enforced without a document or a compilation, and every revision can be read")
{
	REQUIRE(set("x", allowing));
	CHECK(is_open());
	CHECK(generations.find(enforcer.current).value_or(enforcer.published.front()).rule_name({0, 700}) ==
	      "x");
	CHECK(set("x", "").value().record.message == "deleted rule g/x");
	CHECK_FALSE(is_open());
	CHECK_FALSE(has_whole_tables());
	CHECK(count_of(records::key::policy_documents) == 1);
	CHECK(rule_at(2, "x").contains("198.51.100.7"));
	CHECK(records.at(3).value().document == records.at(1).value().document);
	REQUIRE(control->roll_back(2, "alice", ""));
	CHECK(is_open());
}

TEST_CASE_FIXTURE(Edits, "the same rule or the same document once more is no new revision")
{
	REQUIRE(set("x", allowing));
	CHECK(set("x", allowing).value().unchanged);
	CHECK(write(records.at(2).value().document).value().unchanged);
	CHECK(set("x", R"({"action": "allow", "match": {"dst_ips": ["198.51.100.7"]}, "x-why": "a note"})")
		      .value()
		      .record.revision == 3);
}

TEST_CASE_FIXTURE(
	Edits, "a follower replays edits one by one, and compiles the document if it has missed their base")
{
	Member follower;
	follower.leads = false;
	follower.open(records);
	REQUIRE(set("x", denying));
	REQUIRE(set("x", allowing));
	follower.control->repository_changed();
	CHECK((follower.is_open() && !follower.has_whole_tables()));
	CHECK(follower.control->status().enforced_revision == 3);
	REQUIRE(write(large_policy()));
	REQUIRE(set("y", denying));
	follower.control->repository_changed();
	CHECK((!follower.is_open() && follower.has_whole_tables()));
}

TEST_CASE_FIXTURE(Edits, "an edit is cached, enforced after a restart, and recompiled after a delay")
{
	REQUIRE(set("x", allowing));
	pass(1);
	CHECK(files.read(copy_path).value() == policy::to_stored(records.at(2).value().document));
	CHECK_FALSE(has_whole_tables());
	pass(10);
	CHECK((is_open() && has_whole_tables()));
	REQUIRE(set("x", denying));
	open(records);
	CHECK_FALSE(is_open());
	REQUIRE(set("x", allowing));
	CHECK((is_open() && !has_whole_tables()));
}

TEST_CASE_FIXTURE(Edits, "an edit that is refused changes nothing")
{
	REQUIRE(write(large_policy(
		R"("tests":[{"from":"10.0.0.5","to":"198.51.100.7","proto":"udp","dport":53,"expect":"deny"}],)")));
	CHECK(set("x", R"({"action": "perhaps"})").error().kind == ErrorKind::invalid_argument);
	CHECK(set("x", R"({"action": "deny", "match": {"proto": "udp", "tls": {}}})")
		      .error()
		      .what.contains("E_TLS_PROTO"));
	CHECK(set("x", denying, {.expected_revision = 1}).error().kind == ErrorKind::conflict);
	enforcer.prepare_fails = true;
	CHECK_FALSE(set("x", denying));
	enforcer.prepare_fails = false;
	CHECK(records.head().value().record.revision == 2);
	CHECK(set("x", denying).value().record.delta.base == 2);
}

TEST_CASE_FIXTURE(Edits,
		  "an edit that breaks a test is enforced with a warning, as a delta and as a document")
{
	REQUIRE(write(large_policy(
		R"("tests":[{"from":"10.0.0.5","to":"198.51.100.7","proto":"udp","dport":53,"expect":"deny"}],)")));
	Member follower;
	follower.leads = false;
	follower.open(records);
	const std::vector<std::string> warned{
		"inherited policy test 'tests[0]' fails: expected deny, but it is allowed by g/x"};

	const PolicyWritten as_delta = set("x", allowing).value();
	CHECK(as_delta.record.delta.base == 2);
	CHECK(as_delta.warnings == warned);
	CHECK(is_open());
	follower.control->repository_changed();
	CHECK(follower.is_open());

	// A rule that is only spelt differently is stored with the whole document.
	const PolicyWritten as_document =
		set("x", R"({"action": "allow", "x-why": "ticket", "match": {"dst_ips": ["198.51.100.7"]}})")
			.value();
	CHECK(as_document.record.delta.base == 0);
	CHECK(as_document.warnings == warned);

	CHECK(set("x", "").value().warnings.empty());
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(Edits, "an edit whose swap fails stays committed, and is enforced once by a retry")
{
	enforcer.flip_fails = true;
	CHECK(set("x", allowing).value().activation_pending);
	enforcer.flip_fails = false;
	pass(2);
	CHECK(is_open());
	CHECK(control->rule_count() == 701);
}

TEST_CASE_FIXTURE(Edits, "an edit is enforced although the networks changed during its commit")
{
	wait_for = [&](const auto &answer) {
		REQUIRE(control->resolvers_changed({.closes_dot = true}));
		return answer();
	};
	CHECK_FALSE(set("x", allowing).value().activation_pending);
	CHECK(is_open());
	const model::Packet over_tls{inside, outside, 6, 1, 853};
	CHECK(enforcer.explain(over_tls).value().verdict == NW_VERDICT_dropped_other_resolver);
}

TEST_CASE_FIXTURE(Edits, "an unconfirmed edit is rolled back, and a repeated request runs once")
{
	REQUIRE(set("x", denying, {.request = "r"}));
	CHECK(set("x", allowing, {.request = "r"}).value().record.revision == 2);
	REQUIRE(set("x", allowing, {.confirm_s = 60}));
	pass(61);
	CHECK_FALSE(is_open());
	REQUIRE(set("x", allowing, {.confirm_s = 60}));
	REQUIRE(control->confirm("alice"));
	pass(61);
	CHECK(is_open());
}

TEST_CASE_FIXTURE(Edits,
		  "beside an older member an edit is stored as a whole document, with the same warnings")
{
	REQUIRE(set("x", denying));
	const std::vector<std::string> warnings = set("y", allowing).value().warnings;
	REQUIRE(warnings.size() == 1);
	CHECK(warnings[0].starts_with("no packet reaches rule 'y'"));
	REQUIRE(set("y", ""));
	REQUIRE((*store).write({{state::put(std::string(records::key::feature_level), "1")}, "test"}));
	const PolicyWritten written = set("y", allowing).value();
	CHECK(written.warnings == warnings);
	CHECK(written.record.delta.base == 0);
	CHECK(written.record.document == records.at(3).value().document);
}

TEST_CASE_FIXTURE(Edits, "a document and its edits stay as long as a revision of the history needs them")
{
	const auto toggle = [&](std::uint64_t count) {
		for (std::uint64_t i = 0; i < count; i++)
			REQUIRE(set("x", i % 2 ? allowing : denying));
	};
	toggle(PolicyRepository::edit_limit_count + 2);
	CHECK(count_of(records::key::policy_documents) == 2);
	CHECK(rule_at(PolicyRepository::edit_limit_count - 40, "x").contains("deny"));
	toggle(PolicyRepository::history_limit_count);
	CHECK(count_of(records::key::policy_documents) == 1);
	CHECK(count_of(records::key::policy_edits) == PolicyRepository::history_limit_count + 1);
}
