// Tests which names resolve, and which grant sets an answer fills.
#include "policy/dns/connection.h"
#include "policy/dns/difference.h"
#include "policy/dns/review.h"

#include "abi/verdict.h"
#include "features/dns/proxy/test_world.h"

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
		return describe_verdict(rules, rules.evaluate(ipv4(client), name));
	};
	CHECK(words(0x0a000007, "baz.allowed") == "allowed by rule 'all' of group 'apps'");
	CHECK(words(0x0a000010, "bar.allowed") == "denied by rule 'bar' of group 'apps'");
	CHECK(words(0x0a000008, "baz.allowed") == "denied: no rule of group 'mute' has this name");
	CHECK(words(0x0a000100, "baz.allowed") == "denied: the client is in no group");
	CHECK_FALSE(rules.evaluate(app, "allowed.not").is_allowed);
}

TEST_CASE("audit mode lets a denied name through, and its pass looks behind an allow")
{
	const std::string watch = "{id: watch, mode: audit, action: deny, match: {dns_hostname: old}}";
	const model::Policy policy =
		policy_of(group(allow("example"), "first") + group(watch, "second", "10.0.0.0/8", "audit"));
	const NameRules rules(policy);
	CHECK(rules.evaluate(ipv4(0x0a090909), "anything").is_allowed);
	CHECK(rules.membership(1, "anything").value_or(Membership()).sets == GrantSets{NW_GRANT_SET_LOOSE});
	CHECK(rules.audit(app, "old.example").value_or(NameVerdict()).group == 1);
	CHECK_FALSE(rules.audit(app, "new.example"));
	CHECK(NameRules(policy::audited(policy)).evaluate(web, "anything").is_allowed);
}

TEST_CASE("a client of a group beyond the first page gets no name of the group with the same 16 bits")
{
	model::Policy policy = policy_of(group(allow("example"), "first", "10.0.0.0/30"));
	policy.source_groups.resize(model::groups_per_page, {"filler", 0, model::Mode::enforce, {}, {}, {}});
	policy.source_groups.push_back(
		{"far", 0, model::Mode::enforce, {{{ipv4(0x0a000100), 24}}, {}}, {}, {}});
	const NameRules rules(policy);
	const NameVerdict verdict = rules.evaluate(ipv4(0x0a000101), "example");
	CHECK(describe_verdict(rules, verdict) == "denied: no rule of group 'far' has this name");
	CHECK(rules.evaluate(ipv4(0x0a000001), "example").is_allowed);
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
			predict(compiled, NameRules(policy), {{app, web, NW_PROTOCOL_TCP, 4000, port}, name})
				.decision;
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
		REQUIRE(many.evaluate(app, text('h', i, ".example")).rule == i);
		REQUIRE(many.evaluate(app, text("www.h", i, ".example")).is_allowed == (i % 2 == 0));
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

TEST_CASE("a comparison names a connection that a changed entry opens")
{
	const auto examples = [](const std::string &before, const std::string &after) {
		const model::Policy from = policy_of(group(before)), to = policy_of(group(after));
		std::string out;
		for (const NamedExample &each :
		     differences({from, policy::compile(from, {}, {}).value(), NameRules(from)},
				 {to, policy::compile(to, {}, {}).value(), NameRules(to)}, 10))
			out += text(each.to.verdict == NW_VERDICT_forwarded_in_xdp ? '+' : '-',
				    each.hostname);
		return out;
	};
	const std::string one = hosts_rule("allow", "a.example"), other = hosts_rule("deny", "b.example");
	CHECK(examples(one, hosts_rule("allow", "*")) == "+any-name.example");
	CHECK(examples(allow(R"(^a\.example$)"), allow(".")) == "+any-name.example");
	CHECK(examples(one, hosts_rule("allow", "a.example", "dst_ports: [443]")) == "-a.example");
	CHECK(examples(one + other, other + one).empty());
	const std::string no_http = "{id: n, action: deny, match: {dst_ports: [80]}}",
			  web_rule = "{id: w, action: allow, match: {dst_ports: [8443]}},";
	CHECK(examples(allow(R"(^a\.example$)") + ',' + no_http, one + no_http) == "+a.example");
	CHECK(has(examples(web_rule + other, web_rule + one), "-any-name.example"));
}

TEST_CASE("the first-group order, hidden entries and an open IPv6 path get warnings")
{
	const auto warnings = [](const std::string &groups, NodeFeatures node = {}) {
		std::string out;
		for (const policy::Warning &warning : review(policy_of(groups), node))
			out += warning.what;
		return out;
	};
	const std::string shared = group(allow("a"), "shared", "10.0.0.0/8"),
			  rest = "{id: rest, action: deny, match: {}}";
	CHECK(has(warnings(shared + group(allow("b"))), "'apps' is not asked about names"));
	CHECK(has(warnings(group(allow("b")) + shared), "hides the hostname rules of 'shared'"));
	CHECK(warnings(shared + group(hosts_rule("allow", "b.example"))).empty());
	CHECK(has(warnings(group(strict("no", "bad", "", "deny"))), "resolves no name"));
	const std::string wide = hosts_rule("allow", ".a.example", "dst_ports: [443]"),
			  narrow = hosts_rule("deny", "x.a.example");
	CHECK(has(warnings(group(wide + narrow)), "move rule 'x.a.example' before it"));
	CHECK(warnings(group(narrow + wide + hosts_rule("deny", ".a.example"))).empty());
	const std::string
		no_post = hosts_rule("deny", "a.example",
				     "tls: {mode: intercept, http: {request: {methods: [POST]}}}"),
		any_request = "{id: any, action: allow, match: {hosts: [a.example], proto: tcp}},",
		by_sni = "{id: s, action: allow, match: {dst_ips: [192.0.2.1], tls: {sni: [a.example]}}},";
	CHECK(warnings(group(no_post + any_request)).empty());
	CHECK(has(warnings(group(any_request + no_post)), "move rule 'a.example' before it"));
	CHECK(has(warnings(group(by_sni + hosts_rule("allow", "b.example")), {true}),
		  "cannot resolve 'a.example'"));
	CHECK(warnings(group(by_sni + any_request), {true}).empty());
	CHECK(has(warnings(group(no_post + hosts_rule("allow", "api.a.example"))),
		  "browsers reuse such a connection for other names of a.example"));
	CHECK(warnings(group(no_post + hosts_rule("allow", "api.b.example"))).empty());
	CHECK(has(warnings(group(wide + "{id: w, action: allow, match: {dst_ports: [443]}}")),
		  "other names do not resolve"));
	const std::string open = group("{id: all, action: allow, match: {}}", "site", "'2001:db8::/48'");
	CHECK(has(warnings(group(rest) + open, {false, true}), "over IPv6 through group 'site'"));
	CHECK(warnings(group(rest, "apps", "10.0.0.0/24, '2001:db8::/64'") + open, {false, true}).empty());
	const std::string dual = group(rest, "apps", "'2001:db8::/64'"),
			  any = group("{id: all, action: allow, match: {}}", "any", "'::/0'");
	CHECK(has(warnings(dual + any, {false, true}),
		  "through group 'any' if they get another IPv6 prefix"));
	CHECK(warnings(dual + group(rest, "others", "'::/0'") + any, {false, true}).empty());
}

} // namespace neuwerk::names::test
