// Checks which items are called ineffective, in which words, and with which fixes.
#include "policy/effect/effect.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::policy::effect;

namespace {

std::vector<FixableWarning> warnings_in(const std::string &document, const NodeTraits &node = {})
{
	const auto parsed = policy::parse(document, policy::Syntax::yaml);
	REQUIRE_MESSAGE(parsed, parsed.error().what);
	std::vector<FixableWarning> warnings = ineffective_items(*parsed, node);
	for (FixableWarning &warning : warnings)
		drop_reopening_fixes(*parsed, warning);
	return warnings;
}

// A line for each warning, with the labels of its fixes in brackets.
std::string report(const std::string &document, const NodeTraits &node = {})
{
	std::string out;
	for (const FixableWarning &warning : warnings_in(document, node)) {
		out += text(out.empty() ? "" : "\n", warning.path, ": ", warning.what);
		for (const Fix &fix : warning.fixes)
			out += text(" [", fix.label, ']');
	}
	return out;
}

std::string group(std::string_view id, std::string_view sources, std::string_view rest)
{
	return text("- {id: ", id, ", mode: enforce, sources: {", sources, "}, ", rest, "}\n");
}

std::string rule(std::string_view id, std::string_view action, std::string_view match,
		 std::string_view more = "")
{
	return text("{id: ", id, ", action: ", action, ", match: {", match, "}, ", more, "},");
}

std::string office(const std::string &rules, std::string_view sources = "cidrs: [10.0.0.0/24]")
{
	return "source_groups:\n" +
	       group("office", sources, text("default_action: deny, rules: [", rules, ']'));
}

bool has(const std::string &words, std::string_view part)
{
	return words.contains(part);
}

const std::string feed_set = "sets: [{id: listed, feeds: [f]}]\n";

} // namespace

TEST_CASE("a stricter group after a wider one never decides")
{
	const std::string cameras = group("cameras", "cidrs: [10.0.0.64/28]", "default_action: deny");
	CHECK(report(office("") + cameras) ==
	      "source_groups[1]: group 'cameras' never decides: the earlier group 'office' decides all "
	      "traffic of its "
	      "clients [Move 'cameras' before 'office'] [Delete group 'cameras']");
	const Edit move = warnings_in(office("") + cameras).at(0).fixes.at(0).edits.at(0);
	CHECK((move.kind == Edit::Kind::move && move.path == "source_groups[1]" &&
	       move.before == "source_groups[0]"));
	CHECK(report("source_groups:\n" + cameras + office("").substr(15)).empty());
	CHECK(report("source_groups:\n" + group("open", "cidrs: [10.0.0.0/24]", "rules: []") + cameras)
		      .empty());
	CHECK(has(report(office("") +
			 group("cameras", "cidrs: [10.0.0.64/28, 10.1.0.0/24]", "default_action: deny")),
		  "group 'cameras' never decides for 10.0.0.64/28"));
	CHECK(has(report(office("", "cidrs: [10.0.0.64/29]") +
			 group("b", "cidrs: [10.0.0.72/29]", "default_action: allow") + cameras),
		  "the earlier group 'office' and others decide"));
}

TEST_CASE("a group that still does something is not offered for deletion")
{
	const auto after_office = [](const std::string &rules, const NodeTraits &node = {}) {
		const std::string words =
			report(office("") + group("late", "ips: [10.0.0.5]",
						  text("default_action: allow, rules: [", rules, ']')),
			       node);
		CHECK(has(words, "[Move 'late' before 'office']"));
		CHECK_FALSE(has(words, "Delete"));
		return words;
	};
	CHECK(has(after_office(rule("a", "allow", "internal: true")), "internal traffic"));
	CHECK(has(after_office(rule("a", "deny", "proto: tcp", "mode: audit")), "audit mode"));
	CHECK(has(after_office("", {.nat_groups = {"late"}}), "external addresses"));
	after_office(rule("a", "allow", "hosts: [a.test]"), {.has_site_resolvers = true});
	CHECK(report(office("") + group("trial", "ips: [10.0.0.5]",
					"rules: [" + rule("a", "deny", "", "mode: audit") + "]"))
		      .empty());
}

TEST_CASE("a rule with sets is cancelled only if that holds for any content of its feeds")
{
	const std::string block = rule("block", "deny", "dst_sets: [listed], proto: tcp, dst_ports: [443]");
	CHECK(report(feed_set + office(rule("web", "allow", "proto: tcp") + block)) ==
	      "source_groups[0].rules[1]: no packet reaches rule 'block': the earlier rule 'web' matches all "
	      "of its traffic "
	      "[Move 'block' before 'web'] [Delete rule 'block']");
	CHECK(report(feed_set + office(rule("most", "allow", "dst_cidrs: [0.0.0.0/1, 128.0.0.0/2]") + block))
		      .empty());
	CHECK(report(feed_set + office(block + rule("one", "allow",
						    "dst_ips: [192.0.2.1], proto: tcp, dst_ports: [443]")))
		      .empty());
	CHECK(has(report(feed_set + office(rule("first", "deny", "dst_sets: [listed]") + block)),
		  "traffic [Delete rule 'block']"));
	CHECK(has(report("sets: [{id: a, entries: [192.0.2.1]}, {id: b, entries: [198.51.100.1]}]\n" +
			 office(rule("net", "allow", "dst_cidrs: [192.0.2.0/24]") +
				rule("block", "deny", "dst_sets: [b, a]"))),
		  "match.dst_sets: set 'a' is overridden in rule 'block': the earlier rule 'net'"));
}

TEST_CASE("a rule with a further condition cancels nothing")
{
	const std::string ssh = rule("ssh", "deny", "proto: tcp, dst_ports: [22]");
	for (const char *match : {"src_ports: [1]", "hosts: ['*']", "tls: {sni: [a.test]}", "internal: true",
				  "dns_hostname: '.'"})
		CHECK_MESSAGE(report(office(rule("first", "allow", match) + ssh)).empty(),
			      std::string(match));
	for (const char *key : {"expires: 2040-01-01", "enabled: false"})
		CHECK(report(office(rule("first", "allow", "proto: tcp", key) + ssh)).empty());
	const std::string ipv4 = rule("ipv4", "allow", "dst_cidrs: [0.0.0.0/0]");
	CHECK(has(report(office(ipv4 + ssh)), "no packet reaches rule 'ssh'"));
	CHECK(report(office(ipv4 + ssh, "cidrs: [10.0.0.0/24, 'fd00::/64']")).empty());
}

TEST_CASE("several rules can cancel one together")
{
	CHECK(has(report(office(rule("low", "allow", "dst_cidrs: [192.0.2.0/25]") +
				rule("high", "allow", "dst_cidrs: [192.0.2.128/25]") +
				rule("all", "deny", "dst_cidrs: [192.0.2.0/24]"))),
		  "the earlier rule 'low' and others match all of its traffic [Move 'all' before 'low']"));
}

TEST_CASE("a hostname is cancelled by a wildcard around it")
{
	const auto hides = [](const char *wide, const char *narrow) {
		return !report(office(rule("wide", "allow", text("hosts: ['", wide, "']")) +
				      rule("narrow", "allow", text("hosts: ['", narrow, "']"))))
				.empty();
	};
	CHECK((hides(".a.test", "a.test") && hides(".a.test", "*.a.test") && hides("*.a.test", ".x.a.test")));
	CHECK((hides("*.a.test", "x*.a.test") && hides("*", ".a.test")));
	CHECK_FALSE(
		(hides("*.a.test", "a.test") || hides("*.a.test", ".a.test") || hides("a.test", "x.a.test")));
	CHECK_FALSE((hides(".a.test", "a-b.test") || hides(".a.test", "ba.test") || hides(".a.test", "*")));
}

TEST_CASE("an HTTP restriction after a wider allow is overridden, but may have a remainder")
{
	const std::string words = report(
		office(rule("web", "allow", "hosts: ['*'], proto: tcp") +
		       rule("read", "allow",
			    "hosts: [a.test], tls: {mode: intercept, http: {request: {methods: [GET]}}}")));
	CHECK(has(words, "rule 'read' is overridden: the earlier rule 'web'"));
	CHECK(words.ends_with("[Move 'read' before 'web']"));
}

TEST_CASE("no fix moves, deletes or narrows anything so that it opens what a rule denies")
{
	const std::string no_tcp = rule("no-tcp", "deny", "proto: tcp"),
			  ssh = rule("ssh", "allow", "proto: tcp, dst_ports: [22]");
	const std::string hidden = report(office(no_tcp + ssh));
	CHECK((has(hidden, "no packet reaches rule 'ssh'") && !has(hidden, "[Move")));
	const auto moves_group = [&](const std::string &rules) {
		return has(report(office(no_tcp) + group("late", "ips: [10.0.0.5]",
							 text("default_action: deny, rules: [", rules, ']'))),
			   "[Move");
	};
	CHECK((moves_group("") && moves_group(no_tcp + ssh)));
	CHECK_FALSE((moves_group(ssh) || moves_group(ssh + no_tcp)));
	CHECK(report("source_groups:\n" +
		     group("open", "cidrs: [10.0.0.0/24]",
			   "default_action: allow, rules: [" + rule("all", "deny", "") + "]"))
		      .ends_with("traffic [Delete the default action]"));
	CHECK(report(feed_set + office(rule("a", "deny", "dst_cidrs: [0.0.0.0/0], dst_sets: [listed]")))
		      .ends_with("every IPv4 destination"));
}

TEST_CASE("no group is moved so that its clients stop allowing by name, and resolve every name")
{
	const auto moves_after = [](std::string_view first_rule) {
		return has(report("source_groups:\n" +
				  group("all", "cidrs: [10.0.0.0/8]", text("rules: [", first_rule, ']')) +
				  office(rule("a", "allow", "hosts: [a.test]")).substr(15) +
				  group("cameras", "ips: [10.0.0.5]", "default_action: deny")),
			   "[Move 'cameras'");
	};
	CHECK((moves_after("") && !moves_after(rule("web", "allow", "dst_ports: [443]"))));
}

TEST_CASE("a rule that matches everything cancels the default of its group")
{
	CHECK(report(office(rule("all", "allow", ""))) ==
	      "source_groups[0].default_action: the default_action of group 'office' never applies: rule "
	      "'all' matches all "
	      "traffic [Delete rule 'all'] [Delete the default action]");
	CHECK(report(office(rule("all", "deny", ""))).empty());
}

TEST_CASE("a whole address family cancels the other entries of its list")
{
	const auto forward = [](const char *from) {
		return text("inbound: [{id: shop, ", from,
			    ", proto: tcp, ports: [80], forward_to: 10.0.0.2}]\n");
	};
	CHECK(report(feed_set + forward("from: [any], from_sets: [listed]")) ==
	      "inbound[0].from: set 'listed' does not restrict rule 'shop': with 'any', it matches every "
	      "source [Remove 'any']");
	const Edit edit =
		warnings_in(forward("from: [0.0.0.0/0, 192.0.2.0/24]")).at(0).fixes.at(0).edits.at(0);
	CHECK((edit.kind == Edit::Kind::set && edit.path == "inbound[0].from"));
	CHECK(std::get<1>(edit.value) == std::vector<std::string>{"192.0.2.0/24"});
	CHECK(report(forward("from: [any]")).empty());
	CHECK(report(office("", "cidrs: [0.0.0.0/0, 'fd00::/64']")).empty());
	CHECK(has(report(office("", "cidrs: [0.0.0.0/0], ips: [10.0.0.5]")),
		  "every IPv4 source [Remove 0.0.0.0/0]"));
	CHECK(has(report(feed_set + office(rule("a", "allow", "dst_cidrs: [0.0.0.0/0], dst_sets: [listed]"))),
		  "every IPv4 destination"));
}

TEST_CASE("an inbound rule with a feed is cancelled by an earlier one for any source")
{
	CHECK(has(report(feed_set +
			 "inbound:\n- {id: shop, from: [any], proto: tcp, ports: [80], to: [192.0.2.1]}\n"
			 "- {id: again, from_sets: [listed], proto: tcp, ports: [80], to: [192.0.2.1]}\n"),
		  "inbound[1]: no packet reaches rule 'again': the earlier rule 'shop' matches all of its "
		  "traffic [Delete"));
}

TEST_CASE("an unused set is named, and stays if the order of DNS depends on it")
{
	CHECK(report(feed_set + office("")) ==
	      "sets[0]: no group or rule uses set 'listed' [Delete set 'listed']");
	auto implicit = policy::parse(feed_set + office(""), policy::Syntax::yaml).value();
	implicit.asks_packet_order = false;
	CHECK(ineffective_items(implicit, {}).at(0).fixes.empty());
}

TEST_CASE("the last of 20,000 rules is still analysed")
{
	model::Policy large = policy::parse(office(rule("a", "allow", "proto: tcp, dst_ports: [443]")),
					    policy::Syntax::yaml)
				      .value();
	std::vector<model::Rule> &rules = large.source_groups[0].rules;
	rules.resize(20'000, rules[0]);
	for (std::uint32_t i = 0; i < rules.size(); i++)
		if (i % 2 == 0)
			rules[i].match.destinations = {{ipv4(0xc0000000 + i), 32}};
		else
			rules[i].match.hosts = {text("host", i, ".test")};
	rules.push_back(model::Rule(rules[19'998]));
	const auto warnings = ineffective_items(large, {});
	REQUIRE(warnings.size() == 1);
	CHECK(warnings[0].path == "source_groups[0].rules[20000]");
}
