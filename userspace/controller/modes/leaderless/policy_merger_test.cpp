// Writes concurrent revisions into real stores, and lets their members merge them.
#include "controller/modes/leaderless/policy_merger.h"

#include "base/address.h"
#include "base/text.h"
#include "cluster/leaderless/history.h"
#include "controller/modes/leaderless/merged_policy.h"
#include "controller/modes/leaderless/store/test_member.h"
#include "controller/policy/policy_records.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

using Names = std::vector<std::string>;

// A rule `allow-22` allows that TCP port, and `deny-22` denies it.
std::string yaml_of(const Names &rules)
{
	std::string yaml =
		"source_groups:\n- id: all\n  mode: enforce\n  sources: {cidrs: [10.0.0.0/24]}\n  rules:\n";
	for (const std::string &rule : rules)
		yaml += text("  - {id: ", rule, ", action: ", rule.substr(0, rule.find('-')),
			     ", match: {proto: tcp, dst_ports: ['", rule.substr(rule.find('-') + 1),
			     "']}} # why\n");
	return yaml;
}

Result<leaderless::PolicyText> prepare(const leaderless::Divergence &divergence)
{
	const auto compile = [](const model::Policy &written) {
		return policy::compile(written, {{parse_network("10.0.0.0/8").value()}}, {});
	};
	return merged_policy(divergence, {compile, [](std::string document) {
						  return Result<std::string>(std::move(document));
					  }});
}

struct MergingMember {
	explicit MergingMember(std::int64_t &clock_ms) : member(clock_ms)
	{
		member.store->intercept([this](state::Write write, const consensus::Done &done) {
			done(member.versions.write(std::move(write)));
		});
	}

	void write(const std::string &yaml, const std::function<void(PolicyRecord &)> &change = {},
		   const std::optional<Confirmation> &confirmation = {})
	{
		const PolicyState before = records.head().value();
		PolicyRecord next{.revision = before.record.revision + 1,
				  .document = policy::accept(yaml, policy::Syntax::yaml, {}).value().stored,
				  .source = "admin-api",
				  .yaml = yaml};
		if (change)
			change(next);
		REQUIRE(records.commit(before, next, confirmation));
	}
	void merge(bool may_write = true)
	{
		for (int step = 0; step < 2; step++) {
			merger.poll([&] { return may_write; });
			merger.finish();
		}
	}
	[[nodiscard]] PolicyRecord current() const
	{
		return records.read().value().record;
	}

	leaderless::TestMember member;
	PolicyRecords records{*member.store};
	ManualClock clock;
	PolicyMerger merger{member.versions, clock, prepare};
};

struct ThreeMembers {
	ThreeMembers()
	{
		a.write(yaml_of({"allow-22", "allow-443"}));
		exchange();
	}
	void exchange()
	{
		for (MergingMember *to : {&a, &b, &c})
			for (MergingMember *from : {&a, &b, &c})
				to->member.fetch_from(from->member);
	}
	void check_merges_to(const Names &rules)
	{
		exchange();
		a.merge();
		CHECK(a.merger.obstacle() == "");
		exchange();
		for (MergingMember *each : {&a, &b, &c}) {
			CHECK(each->current().yaml == yaml_of(rules));
			CHECK(each->current().document ==
			      policy::accept(yaml_of(rules), policy::Syntax::yaml, {}).value().stored);
			CHECK(each->member.versions.conflicts().empty());
		}
	}
	std::string obstacle()
	{
		exchange();
		const PolicyRecord winner = a.current();
		a.merge();
		CHECK(a.current() == winner);
		CHECK(!a.merger.holds_enforcement());
		CHECK(a.member.versions.conflicts().size() == 1);
		return a.merger.obstacle();
	}

	std::int64_t clock_ms = 1'000'000;
	MergingMember a{clock_ms}, b{clock_ms}, c{clock_ms};
};

} // namespace

TEST_CASE_FIXTURE(ThreeMembers, "the edits of three members become one revision with their comments")
{
	a.write(yaml_of({"deny-25", "allow-22", "allow-443"}));
	b.write(yaml_of({"allow-22", "allow-443", "allow-80"}));
	b.write(yaml_of({"allow-22", "allow-443", "allow-80", "allow-81"}));
	c.write(yaml_of({"allow-443"}));
	check_merges_to({"deny-25", "allow-443", "allow-80", "allow-81"});
	CHECK(c.current().source == "merge");
	CHECK(c.current().message == "merged the concurrent revisions 2, 4 and 5");
}

TEST_CASE_FIXTURE(ThreeMembers, "a write that has missed a merge wins over it, and is merged in turn")
{
	a.write(yaml_of({"deny-25", "allow-22", "allow-443"}));
	b.write(yaml_of({"allow-22", "allow-443", "allow-80"}));
	a.member.fetch_from(b.member);
	b.write(yaml_of({"allow-22", "allow-443"}));
	a.merge();
	exchange();
	CHECK(a.current().yaml == yaml_of({"allow-22", "allow-443"}));
	check_merges_to({"deny-25", "allow-22", "allow-443"});
}

TEST_CASE_FIXTURE(ThreeMembers,
		  "a member holds its policy for a limited time while another one is to write the merge")
{
	a.write(yaml_of({"deny-25", "allow-22", "allow-443"}));
	b.write(yaml_of({"allow-22"}));
	exchange();
	a.merge(false);
	CHECK(a.current().source == "admin-api");
	CHECK(a.merger.holds_enforcement());
	a.clock.advance(PolicyMerger::hold_limit);
	CHECK(!a.merger.holds_enforcement());
	check_merges_to({"deny-25", "allow-22"});
}

TEST_CASE_FIXTURE(ThreeMembers, "revisions stay apart if an operator must look at them")
{
	const std::string wider = yaml_of({"allow-22", "allow-443", "allow-80"});
	a.write(yaml_of({"allow-443"}));
	SUBCASE("a conflict")
	{
		b.write(yaml_of({"allow-22-23", "allow-443"}));
		CHECK(obstacle() == "One side deletes rule 'all/allow-22', and the other changes it");
	}
	SUBCASE("an opening")
	{
		b.write(yaml_of({"allow-22", "allow-443", "allow-1-100"}));
		CHECK(obstacle().starts_with(
			"a merge would open what revision 2 has closed: Clients of group all"));
	}
	SUBCASE("a test")
	{
		b.write(wider + "tests: [{name: ssh, from: 10.0.0.1, to: 192.0.2.1, proto: tcp, dport: 22, "
				"expect: allow}]\n");
		CHECK(obstacle() == "a merge would fail the test 'ssh'");
	}
	SUBCASE("a file")
	{
		b.write(wider, [](PolicyRecord &record) { record.source = "file"; });
		CHECK(obstacle() == "revision 3 has the source file");
	}
	SUBCASE("a pending confirmation")
	{
		b.write(wider, {}, Confirmation{2, 1, 2 * clock_ms});
		CHECK(obstacle() == "revision 3 is not confirmed");
	}
	SUBCASE("a write from before the upgrade")
	{
		b.write(wider, [](PolicyRecord &record) { record.language = 1; });
		CHECK(obstacle() == "revision 3 was written before all members were upgraded");
	}
	SUBCASE("an older member")
	{
		b.write(wider);
		b.member.put(text(records::key::leaderless_members, "old"), R"({"feature_level":10})");
		CHECK(obstacle() == "not all members are upgraded");
	}
	SUBCASE("a base that has left the history")
	{
		for (std::size_t port = 1000; port <= 1000 + leaderless::history_limit_count; port++)
			b.write(yaml_of({"allow-22", "allow-443", text("allow-", port)}));
		CHECK(obstacle() == "the history lacks the base of revision 2");
	}
}

TEST_CASE_FIXTURE(ThreeMembers, "an acknowledged conflict is not merged")
{
	a.write(yaml_of({"allow-443"}));
	b.write(yaml_of({"allow-22", "allow-443", "allow-80"}));
	exchange();
	a.member.put(text(records::key::acknowledged_conflicts, a.member.versions.conflicts().at(0).id),
		     "test");
	a.merge();
	CHECK(a.current().yaml == yaml_of({"allow-22", "allow-443", "allow-80"}));
}

TEST_CASE("an older revision does not stand in for a base that the history has dropped")
{
	using leaderless::Version;
	const Version older{.writer = 1, .counter = 1}, base{.writer = 1, .counter = 2, .seen = {{1, 1}}};
	const Version one{.writer = 2, .counter = 1, .seen = {{1, 2}}},
		other{.writer = 1, .counter = 3, .seen = {{1, 2}}};
	const leaderless::Versions complete{older, base, one, other}, trimmed{older, one, other};
	CHECK(leaderless::common_base(complete, one, {other}) == &complete[1]);
	CHECK(leaderless::common_base(trimmed, one, {other}) == nullptr);
}

} // namespace neuwerk::daemon
