// Tests writes on top of a revision that an older release has stored.
#include "controller/policy/policy_controller_fixture.h"
#include "controller/policy/policy_records.h"
#include "policy/conversion.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

namespace neuwerk::daemon {

namespace {

std::string watching_document(std::string_view keys = "", std::string_view more_rules = "")
{
	return text(
		"default_policy: deny  # closed\nsource_groups:\n- {id: g, mode: enforce, sources: {cidrs: "
		"[10.0.0.0/8]}, rules: [\n  {id: watch, action: deny, mode: audit, ",
		keys, "match: {proto: udp}},", more_rules, "]}\n");
}

constexpr const char *ssh_rule = "{id: ssh, action: allow, match: {proto: tcp, dst_ports: [22]}}";
constexpr const char *any_server_rule = "{id: bank, action: allow, match: {tls: {sni: [bank.example]}}}";

struct Upgraded : ControllerFixture {
	state::TemporaryStore store;
	PolicyRecords records{*store};

	// Stores the revision as release a7187f3e does.
	void upgrade_with(const std::string &yaml)
	{
		const std::string document =
			policy::accept(yaml, policy::Syntax::yaml, {.conversion = policy::Conversion::none})
				->stored;
		const PolicyRecord old{
			.revision = 1, .id = nil_uuid, .document = document, .yaml = yaml, .language = 1};
		REQUIRE(records.commit({}, old, std::nullopt));
		put(numbered(records::key::policy_documents, 1), document);
		open();
	}
	void open()
	{
		make_control();
		REQUIRE(control->start(two_arm(), two_ports()));
		REQUIRE(control->open_repository(records));
	}
	void put(const std::string &key, const std::string &value)
	{
		REQUIRE((*store).write({{state::put(key, value)}, "test"}));
	}
	void set_data_plane(const char *record)
	{
		put(text(records::key::known_nodes, "edge"), record);
	}
	Result<PolicyWritten> apply(const std::string &yaml, const char *source = "admin-api")
	{
		return control->write({.document = yaml, .is_yaml = true, .source = source});
	}
	PolicyRecord stored()
	{
		return records.as_stored(control->current_record().revision).value();
	}
};

bool warns(const PolicyWritten &written, std::string_view part)
{
	return std::ranges::any_of(written.warnings,
				   [&](const std::string &each) { return each.contains(part); });
}

} // namespace

TEST_CASE_FIXTURE(Upgraded,
		  "an unchanged document, an edit of one rule and a rollback keep the converted meaning")
{
	upgrade_with(watching_document("", any_server_rule));
	CHECK(is_open());
	CHECK(control->converted_openings().size() == 2);
	CHECK(apply(watching_document("", any_server_rule)).value().unchanged);
	CHECK(apply(records.at(1).value().yaml).value().unchanged);
	REQUIRE(control->write(
		{.document = ssh_rule, .is_yaml = true, .target = api::RuleTarget{"g", "ssh"}}));
	CHECK(stored().document.starts_with(R"({"language":2,)"));
	CHECK(is_open());
	CHECK(control->converted_openings().size() == 2);
	REQUIRE(write(deny_all));
	CHECK(control->converted_openings().empty());
	REQUIRE(control->roll_back(1, "alice", ""));
	pass(1);
	open();
	CHECK(is_open());
	CHECK(apply(watching_document("", any_server_rule)).value().unchanged);
}

TEST_CASE_FIXTURE(Upgraded,
		  "a changed document means what it says, and names the rules whose meaning changes")
{
	upgrade_with(watching_document());
	std::string changed = watching_document("", ssh_rule);
	SUBCASE("another rule") {}
	SUBCASE("the version")
	{
		changed = "language: 2\n" + watching_document();
	}
	const auto written = apply(changed);
	REQUIRE(written);
	CHECK_FALSE(is_open());
	CHECK(warns(*written,
		    "rule 'g/watch' changes its meaning: it no longer allows the traffic that it audits; "
		    "to keep that, add allow_in_audit: true"));
	REQUIRE(apply(watching_document()));
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(Upgraded, "revisions stay in language 1 until every data plane reads the newer one")
{
	set_data_plane(R"({"node":""})");
	upgrade_with(watching_document());
	const auto written = apply(watching_document("", ssh_rule));
	REQUIRE(written);
	CHECK(warns(*written, "older release"));
	CHECK(is_open());
	CHECK(stored().language == 1);
	CHECK(!(stored().document + stored().yaml).contains("allow_in_audit"));
	CHECK(records.at(2).value().document == written->record.document);
	for (const std::string &refused :
	     {watching_document("allow_in_audit: false, "),
	      watching_document("", "{id: new, action: deny, mode: audit, match: {}}"),
	      watching_document(
		      "", "{id: n, action: allow, allow_without_sni: true, match: {hosts: [a.example]}}")})
		CHECK(apply(refused).error().what.starts_with(
			"upgrade the remaining members and data planes first"));

	set_data_plane(R"({"node":"","feature_level":11})");
	REQUIRE(apply(watching_document("allow_in_audit: false, ")));
	CHECK_FALSE(is_open());
	set_data_plane(R"({"node":""})");
	REQUIRE(apply(watching_document("", ssh_rule)));
	CHECK(stored().language == 2);
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(Upgraded,
		  "a node without a policy loads a file with an allow by server name alone, and disables it")
{
	open();
	const std::string file = watching_document("", any_server_rule);
	CHECK_FALSE(apply(file));
	const auto written = apply(file, "file");
	REQUIRE(written);
	CHECK(written->record.document.contains(R"("enabled":false)"));
	CHECK_FALSE(is_open());
	CHECK(control->converted_openings().at(0).starts_with("rule 'g/bank' is disabled"));
	CHECK(apply(file, "file").value().unchanged);
	CHECK_FALSE(apply(watching_document("", text(any_server_rule, ',', ssh_rule)), "file"));
}

} // namespace neuwerk::daemon
