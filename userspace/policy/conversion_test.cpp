// Tests the converter with documents that the releases of both languages have stored.
#include "policy/conversion.h"

#include "base/text.h"
#include "policy/edit.h"

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

namespace neuwerk::policy {

namespace {

std::string stored_fixture(const char *name)
{
	std::stringstream content;
	content << std::ifstream(text(NW_COMPATIBILITY, "/policy-language-", name)).rdbuf();
	return content.str();
}

std::string with_one_rule(std::string_view rule)
{
	return text("source_groups: [{id: g, mode: enforce, sources: {cidrs: [10.0.0.0/8]}, rules: [", rule,
		    "]}]");
}

std::string refusal_of_rule(std::string_view rule)
{
	const auto accepted = accept(with_one_rule(rule), Syntax::yaml, {});
	return accepted ? "" : accepted.error().what;
}

model::Rule converted_rule(std::string_view rule)
{
	return parse(from_stored(with_one_rule(rule)), Syntax::json).value().source_groups[0].rules[0];
}

} // namespace

TEST_CASE("a stored document of language 1 becomes the recorded document of language 2")
{
	const std::string converted = from_stored(stored_fixture("1.json"));
	CHECK(to_stored(converted) == stored_fixture("2.json"));
	CHECK(from_stored(stored_fixture("2.json")) == converted);
	CHECK(from_stored(to_yaml(stored_fixture("2.json")).value()) == converted);
	const model::Policy policy = parse(converted, Syntax::json).value();
	const std::vector<model::Rule> &rules = policy.source_groups[0].rules;
	CHECK_FALSE(policy.asks_packet_order);
	CHECK(rules[0].allows == model::Permissions{.in_audit = true});
	CHECK(rules[1].allows == model::Permissions{.private_answers = true});
	CHECK_FALSE(rules[1].strict_dns_binding);
	CHECK(rules[2].match.destinations.size() == 2);
	CHECK(converted.contains(R"("require_absent":["authorization"])"));
}

TEST_CASE("the YAML of a converted document keeps its comments, and shows the keys")
{
	const std::string converted = from_stored(stored_fixture("1.json"));
	const std::string shown = yaml_with_conversions(stored_fixture("1.yaml"), converted);
	CHECK(shown.contains("}}  # opens the port\n"));
	CHECK(accept(shown, Syntax::yaml, {}).value().stored == converted);
	const std::string shared = with_one_rule("&r {id: r, action: deny, mode: audit, match: {}}, *r");
	CHECK(yaml_with_conversions(shared, from_stored(shared)).empty());
}

TEST_CASE("the YAML for an older release keeps its comments, and lacks the newer keys")
{
	const std::string converted = from_stored(stored_fixture("1.json"));
	const std::string older = yaml_in_language_1(
		"language: 2\n" + yaml_with_conversions(stored_fixture("1.yaml"), converted));
	CHECK(older.contains("}}  # opens the port\n"));
	for (const char *key : {"language:", "allow_in_audit", "allow_private_answers", "require_absent"})
		CHECK(!older.contains(key));
	CHECK(parse(yaml_with_conversions(older, converted), Syntax::yaml).value() ==
	      parse(converted, Syntax::json).value());
	CHECK(yaml_in_language_1("source_groups:\n- rules:\n  - id: r # a\n    allow_in_audit: true\n"
				 "  - {id: s, allow_in_audit: true}\n") ==
	      "source_groups:\n- rules:\n  - id: r # a\n  - {id: s, }\n");
}

TEST_CASE("each opening names its rule and the edit that closes it")
{
	const auto openings =
		converted_openings(parse(from_stored(stored_fixture("1.json")), Syntax::json).value());
	REQUIRE(openings.size() == 4);
	CHECK(openings[0].what ==
	      "rule 'apps/watch' allows the traffic that it audits, as before the upgrade: to "
	      "end that, set allow_in_audit: false");
	CHECK(openings[1].key == "allow_private_answers");
	CHECK(std::get<std::string>(openings[2].closing_value) == "strict");
	CHECK(openings[3].what.ends_with("replace dst_cidrs by hosts"));
	const std::string own =
		with_one_rule("{id: r, action: deny, mode: audit, allow_in_audit: true, match: {}}");
	CHECK(converted_openings(parse(own, Syntax::yaml).value()).empty());
}

TEST_CASE("the converter leaves alone what means the same in both languages")
{
	for (const char *match : {"{hosts: [a.example]}", "{hosts: [a.example], tls: {sni: [a.example]}}",
				  "{hosts: ['*.a.example'], dst_cidrs: [172.16.0.0/12]}"}) {
		const std::string stored =
			accept(with_one_rule(text("{id: r, action: allow, match: ", match, '}')),
			       Syntax::yaml, {})
				.value()
				.stored;
		CHECK(from_stored(stored) == stored);
	}
	CHECK(from_stored("{") == "{");
	CHECK_FALSE(parse(from_stored(R"({"language":3,"source_groups":[]})"), Syntax::json));
}

TEST_CASE("a deny of icmp includes ping, unless it allows what it matches")
{
	CHECK(converted_rule("{id: r, action: deny, match: {proto: icmp}}").match.icmp_types.empty());
	const std::vector<std::uint8_t> replies{0, 3, 11};
	CHECK(converted_rule("{id: r, action: allow, match: {proto: icmp}}").match.icmp_types == replies);
	CHECK(converted_rule("{id: r, action: deny, mode: audit, match: {proto: icmp}}").match.icmp_types ==
	      replies);
}

TEST_CASE("a new write refuses an allow by server name alone, and deny_present in a deny rule")
{
	constexpr const char *any_server = "{id: r, action: allow, match: {tls: {sni: [a.example]}}}";
	CHECK(refusal_of_rule(any_server)
		      .starts_with("E_ANY_SERVER: source_groups[0].rules[0].match.tls.sni: "));
	CHECK(refusal_of_rule("{id: r, action: deny, match: {tls: {sni: [a.example]}}}").empty());
	CHECK(refusal_of_rule(
		      "{id: r, action: allow, match: {dst_cidrs: [0.0.0.0/0], tls: {sni: [a.example]}}}")
		      .empty());
	const auto with_headers = [](const char *action, const char *key) {
		return text("{id: r, action: ", action,
			    ", match: {tls: {mode: intercept, http: {response: {headers: {", key,
			    ": [etag]}}}}}}");
	};
	CHECK(refusal_of_rule(with_headers("deny", "deny_present")).starts_with("E_HEADERS: "));
	CHECK(refusal_of_rule(with_headers("deny", "require_absent")).empty());
	CHECK(refusal_of_rule(with_headers("allow", "deny_present")).empty());
	const model::Policy policy = parse(with_one_rule(""), Syntax::yaml).value();
	CHECK_FALSE(
		accept_edit(policy, {.group = "g", .rule = "r", .text = any_server, .syntax = Syntax::yaml}));
}

} // namespace neuwerk::policy
