// spec/dataplane §4.2, and which grant sets an answer fills.
#include "names/rules.h"

#include "abi/verdict.h"
#include "names/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

std::string strict(const char *id, const char *pattern, const char *selectors, const char *action = "allow")
{
	return text("{id: ", id, ", action: ", action, ", match_dns_binding: strict, match: {dns_hostname: '",
		    pattern, "', ", selectors, "}},");
}

} // namespace

TEST_CASE("the first group of a client decides alone, by its first rule in the order of priority")
{
	const NameRules rules(policy_of(
		group("{id: web, action: allow, match: {proto: tcp}}", "mute", "10.0.0.8/29") +
		group(R"({id: all, priority: 1, action: allow, match: {dns_hostname: '.*\.allowed$'}},)"
		      R"({id: bar, priority: 0, action: deny, match: {dns_hostname: '^BAR\.allowed$'}})")));
	const auto words = [&](std::uint32_t client, const char *name) {
		return words_of(rules, rules.judge(rules.group_of(ipv4(client)), name));
	};
	CHECK(words(0x0a000007, "baz.allowed") == "allowed by rule 'all' of group 'apps'");
	CHECK(words(0x0a000010, "bar.allowed") == "denied by rule 'bar' of group 'apps'");
	CHECK(words(0x0a000008, "baz.allowed") == "denied: no rule of group 'mute' has this name");
	CHECK(words(0x0a000100, "baz.allowed") == "denied: the client is in no group");
	CHECK_FALSE(rules.judge(1, "allowed.not").is_allowed);
}

TEST_CASE("audit mode lets a denied name through, and its pass looks behind an allow")
{
	const std::string watch = "{id: watch, mode: audit, action: deny, match: {dns_hostname: old}}";
	const model::Policy policy =
		policy_of(group(allow("example"), "first") + group(watch, "second", "10.0.0.0/8", "audit"));
	const NameRules rules(policy);
	CHECK(rules.judge(1, "anything").is_allowed);
	CHECK(rules.judge(1, "anything").sets == GrantSets{NW_GRANT_SET_LOOSE});
	CHECK(rules.audit(app, "old.example").value_or(NameVerdict()).group == 1);
	CHECK_FALSE(rules.audit(app, "new.example"));
	CHECK(NameRules(policy::audited(policy)).judge(NW_NO_GROUP, "anything").is_allowed);
}

TEST_CASE("a client of a group beyond the first page gets no name of the group with the same 16 bits")
{
	model::Policy policy = policy_of(group(allow("example"), "first", "10.0.0.0/30"));
	policy.source_groups.resize(model::groups_per_page, {"filler", 0, model::Mode::enforce, {}, {}, {}});
	policy.source_groups.push_back(
		{"far", 0, model::Mode::enforce, {{{ipv4(0x0a000100), 24}}, {}}, {}, {}});
	const NameRules rules(policy);
	const NameVerdict verdict = rules.judge(rules.group_of(ipv4(0x0a000101)), "example");
	CHECK(words_of(rules, verdict) == "denied: no rule of group 'far' has this name");
	CHECK(rules.judge(rules.group_of(ipv4(0x0a000001)), "example").is_allowed);
	CHECK(rules.successors(rules).back() == std::vector{rules.group_named("far")});
}

TEST_CASE("strict rules open their own ports only, and one host may have several")
{
	const model::Policy policy = policy_of(group(
		strict("any-port", "^any$", "") + strict("web", "^api$", "proto: tcp, dst_ports: [443]") +
		strict("db", "^(api|db)$", "proto: tcp, dst_ports: [5432]") + allow("^loose$") + ',' +
		"{id: no-ssh, action: deny, match: {proto: tcp, dst_ports: [22]}}"));
	const auto compiled = policy::compile(policy, {}, {}).value();
	const auto decider = [&](const char *name, std::uint16_t port) {
		const nw_decision decision =
			walk(compiled, NameRules(policy), {app, web, NW_PROTOCOL_TCP, 4000, port}, name);
		return text(decision.verdict == NW_VERDICT_forwarded_in_xdp ? "" : "denied ",
			    compiled.rule_name(model::Decider::of(decision)));
	};
	CHECK(decider("api", 443) == "web");
	CHECK(decider("api", 5432) == "db");
	CHECK(decider("api", 80) == "denied ");
	CHECK(decider("db", 443) == "denied ");
	CHECK(decider("any", 443) == "any-port");
	CHECK(decider("loose", 443) == "__dns_allowlist");
	CHECK(decider("loose", 22) == "denied no-ssh");
	CHECK(decider("any", 22) == "denied no-ssh");
	CHECK(policy::unreached(policy, compiled).empty());
}

TEST_CASE("among thousands of patterns each name finds its own")
{
	model::Policy policy = policy_of(group(allow("x")));
	auto &rules = policy.source_groups[0].rules;
	rules.resize(3000, rules[0]);
	for (std::size_t i = 0; i < rules.size(); i++)
		rules[i].match.dns_hostname = text(i % 2 ? "^h" : "(^|\\.)h", i, "\\.example$");
	const NameRules many(policy);
	for (std::uint32_t i = 0; i < rules.size(); i += 37) {
		REQUIRE(many.judge(0, text('h', i, ".example")).rule == i);
		REQUIRE(many.judge(0, text("www.h", i, ".example")).is_allowed == (i % 2 == 0));
	}
}

TEST_CASE("only a rule with a hostname counts as a hostname rule")
{
	CHECK_FALSE(NameRules().has_hostname_rules());
	CHECK_FALSE(NameRules(policy_of(group("{id: web, action: allow, match: {proto: tcp}}")))
			    .has_hostname_rules());
	CHECK(NameRules(policy_of(group(allow("a")))).has_hostname_rules());
}

TEST_CASE("a comparison of policies sees what only granted addresses would notice")
{
	const auto compiled = [](const std::string &rules) {
		return policy::compile(policy_of(group(rules)), {}, {}).value();
	};
	const std::string closed =
		allow("a") + ", {id: no-ssh, action: deny, match: {proto: tcp, dst_ports: [22]}}";
	const auto found = policy::disagree(compiled(allow("a")), compiled(closed), 10);
	REQUIRE(found.examples.size() == 1);
	CHECK(found.examples[0].query.destination_port == 22);
	CHECK(policy::disagree(compiled(closed), compiled(closed), 10).complete);
	CHECK_FALSE(NameRules(policy_of(group(allow("a")))).is_like(NameRules(policy_of(group(allow("b"))))));
}

} // namespace neuwerk::names::test
