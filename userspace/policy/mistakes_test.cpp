// Checks that no mistake of an author silently widens, empties or changes a policy.
#include "policy/policy.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using policy::Syntax;
using policy::Writer;

namespace {

std::string refusal(std::string_view document, Syntax syntax = Syntax::yaml, Writer writer = Writer::person)
{
	const auto accepted = policy::accept(document, syntax, {.writer = writer});
	return accepted ? "accepted" : accepted.error().what;
}

std::vector<std::string> warnings(std::string_view document, Syntax syntax = Syntax::yaml,
				  Writer writer = Writer::person)
{
	const auto accepted = policy::accept(document, syntax, {.writer = writer});
	if (!accepted)
		FAIL(accepted.error().what);
	std::vector<std::string> out;
	for (const policy::Warning &warning : accepted->warnings)
		out.push_back(text(warning.path, ": ", warning.what));
	return out;
}

bool contains(std::string_view words, std::string_view part)
{
	return words.contains(part);
}

std::string with_rule(std::string_view rule)
{
	return text("default_policy: deny\nsource_groups:\n- id: g\n  mode: enforce\n  sources: {cidrs: "
		    "[10.0.0.0/24]}\n"
		    "  default_action: deny\n  rules:\n  - {id: r, action: allow, ",
		    rule, "}\n");
}

std::string with_match(std::string_view match)
{
	return with_rule(text("match: {", match, '}'));
}

} // namespace

TEST_CASE("an unknown key is refused with its path, its line and the key that was probably meant")
{
	CHECK(refusal(with_match("protocol: tcp, ports: [443]")) ==
	      "E_KEY: source_groups[0].rules[0].match.protocol: unknown key: did you mean proto?; also "
	      "unknown: 'ports': did you mean dst_ports? (line 8)");
	const struct {
		std::string_view written, meant;
	} rows[] = {
		{"dst_port: [443]", "dst_ports"},
		{"dstPorts: [443]", "dst_ports"},
		{"dst-ports: [443]", "dst_ports"},
		{"PROTO: tcp", "proto"},
		{"prtoo: tcp", "proto"},
		{"dst_cidr: [1.2.3.4]", "dst_cidrs"},
		{"destination: 1.2.3.4", "dst_cidrs"},
		{"hostname: x", "hosts"},
		{"icmp_type: [8]", "icmp_types"},
	};
	for (const auto &row : rows)
		CHECK_MESSAGE(
			contains(refusal(with_match(row.written)), text("did you mean ", row.meant, '?')),
			row.written);
	CHECK(contains(refusal("defaultpolicy: deny\nsource_groups: []"),
		       "did you mean default_policy? (line 1)"));
}

TEST_CASE("text that is not part of the syntax is reported")
{
	CHECK(contains(refusal("```yaml\ndefault_policy: deny\n```\n"), "this line is Markdown"));
	CHECK(contains(refusal("default_policy:\u00a0deny\nsource_groups: []\n"),
		       "line 1 holds a no-break space"));
	CHECK(contains(refusal("{\n// comment\n\"default_policy\": \"deny\"}", Syntax::json),
		       "JSON has no comments"));
	CHECK(refusal("default_policy: deny\rsource_groups: []\r") == "accepted");
}

TEST_CASE("a misspelt key explains the key that is missing")
{
	CHECK(contains(refusal("source_groups: [{id: g, mod: enforce, sources: {ips: [10.0.0.1]}}]"),
		       "E_KEY: source_groups[0].mod: unknown key: did you mean mode?"));
	CHECK(contains(refusal("source_groups: [{id: g, mode: enforce, sources: {cidr: [10.0.0.1]}}]"),
		       "sources.cidr: unknown key: did you mean cidrs?"));
	CHECK(contains(refusal("source_groups: [{id: g, mode: enforce}]"),
		       "E_JSON: source_groups[0].sources: missing"));
}

TEST_CASE("a rule cannot be switched off by an unknown key")
{
	CHECK(contains(refusal(with_rule("disabled: true, match: {proto: tcp}")), "enabled: false"));
}

TEST_CASE("keys that begin with x- are free for notes and anchors, and are kept")
{
	const std::string document =
		"x-web: &web {proto: tcp, dst_ports: [443]}\n" + with_rule("x-ticket: 4711, match: *web");
	const auto accepted = policy::accept(document, Syntax::yaml, {});
	REQUIRE(accepted);
	CHECK(contains(accepted->stored, R"("x-ticket":4711)"));
	CHECK(contains(accepted->stored, R"("x-web":{"proto":"tcp","dst_ports":[443]})"));
	CHECK(accepted->policy.source_groups[0].rules[0].match.protocol == 6);
	CHECK(contains(refusal("web: &web {proto: tcp}\n" + with_rule("match: *web")),
		       "name the key 'x-web'"));
}

TEST_CASE("merge keys merge; what is written beside them wins")
{
	const std::string document =
		"x-web: &web {proto: tcp, dst_ports: [80, 443]}\nx-dns: &dns {proto: udp, src_ports: "
		"[53]}\n" +
		with_match("<<: [*web, *dns], dst_ports: [8080], dst_cidrs: [203.0.113.0/24]");
	const auto accepted = policy::accept(document, Syntax::yaml, {});
	REQUIRE_MESSAGE(accepted, (accepted ? "" : accepted.error().what));
	const model::Match &match = accepted->policy.source_groups[0].rules[0].match;
	CHECK(match.protocol == 6);
	CHECK(match.destination_ports == std::vector<model::PortRange>{{8080, 8080}});
	CHECK(match.source_ports == std::vector<model::PortRange>{{53, 53}});
	CHECK(match.destinations.size() == 1);
	CHECK(contains(refusal(with_match("<<: 7")), "merges an object"));
	CHECK(contains(refusal(R"({"default_policy": "deny", "<<": {}})", Syntax::json), "unknown key"));
}

TEST_CASE("a stored policy is refused if it uses a key of a newer release")
{
	for (const char *used :
	     {"novelty: [a]", "novelty: false", "novelty: {}", "tls: {mode: metadata, novelty: 1}"})
		CHECK(contains(
			refusal(with_match(std::string("proto: tcp, ") + used), Syntax::yaml, Writer::record),
			"novelty"));
	CHECK(contains(refusal("{source_groups: [], novelty: 1}", Syntax::yaml, Writer::record),
		       "newer release"));
	for (const char *unused : {"proto: tcp, novelty: []", "proto: tcp, novelty: null"}) {
		CHECK(refusal(with_match(unused), Syntax::yaml, Writer::record) == "accepted");
		CHECK(contains(refusal(with_match(unused), Syntax::yaml, Writer::client), "novelty"));
	}
}

TEST_CASE("a selector that is there and empty is refused, as it would match everything")
{
	for (const char *selector :
	     {"dst_cidrs: []", "dst_ips: []", "proto: tcp, dst_ports: []", "proto:", "src_ports: []",
	      "proto: icmp, icmp_types: []", "dns_hostname:", "tls:", "tls: {sni: }"})
		CHECK_MESSAGE(contains(refusal(with_match(selector)), "E_EMPTY"), selector);
	CHECK(contains(refusal("source_groups: [{id: g, mode: enforce, sources: {ips: [10.0.0.1]}, "
			       "default_action: }]"),
		       "E_EMPTY: source_groups[0].default_action"));
	CHECK(refusal(with_match("dst_cidrs: [], dst_ips: [203.0.113.1]")) == "accepted");
	CHECK(refusal(with_match("")) == "accepted");
}

TEST_CASE("programs that always send every key are accepted, and warned which rules allow every destination")
{
	const std::string document =
		R"({"default_policy": "deny", "source_groups": [{"id": "g", "mode": "enforce", "sources": {"ips": ["10.0.0.1"]},
		 "rules": [{"id": "partner", "action": "allow", "match": {"dst_cidrs": [], "proto": null}},
			   {"id": "closed", "action": "deny", "match": {"dst_cidrs": []}}]}]})";
	CHECK(contains(refusal(document, Syntax::json), "E_EMPTY"));
	const auto found = warnings(document, Syntax::json, Writer::client);
	REQUIRE(found.size() == 1);
	CHECK(found[0] == "source_groups: an empty list of destinations allows every address: 'partner'");
}

TEST_CASE("an exported policy can be written back, by hand too")
{
	const auto accepted = policy::accept(with_match("proto: tcp, dst_ports: [443]"), Syntax::yaml, {});
	REQUIRE(accepted);
	CHECK(refusal(accepted->stored, Syntax::json) == "accepted");
	CHECK(refusal(*policy::to_yaml(accepted->stored)) == "accepted");
}

TEST_CASE("a document of another application is refused")
{
	CHECK(contains(refusal("apiVersion: v1\nkind: NetworkPolicy\nspec: {}"), "a Kubernetes object"));
	CHECK(contains(refusal("version: 1\ndataplane: {snat: none}"), "the configuration of neuwerkd"));
	CHECK(contains(refusal("colour: blue"), "neither source_groups nor default_policy"));
	CHECK(contains(refusal("{}"), "neither source_groups nor default_policy"));
	CHECK(refusal("{}", Syntax::json, Writer::client) == "accepted");
	CHECK(refusal("default_policy: deny") == "accepted");
}

TEST_CASE("a network with host bits is reported with both things that may be meant")
{
	const auto found = warnings(with_match("dst_cidrs: [203.0.113.77/24]"));
	REQUIRE(found.size() == 1);
	CHECK(found[0] ==
	      "source_groups[0].rules[0].match.dst_cidrs[0]: '203.0.113.77/24' is the whole network "
	      "203.0.113.0/24: write that, or 203.0.113.77 for the single address (line 8)");
	CHECK(warnings(with_match("dst_cidrs: [203.0.113.0/24, 203.0.113.77]")).empty());
}

TEST_CASE("two rules of one name are reported")
{
	const auto found =
		warnings(with_match("proto: tcp") + "  - {id: r, action: deny, match: {proto: udp}}\n");
	REQUIRE(found.size() == 1);
	CHECK(contains(found[0], "rules[1].id: 'r' is the name of rules[0] too"));
}

TEST_CASE("a group whose unmatched packets go on to another decision is reported")
{
	const auto document = [](std::string_view default_policy, std::string_view second_sources) {
		return text("default_policy: ", default_policy,
			    "\nsource_groups:\n- {id: lab, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, "
			    "rules: [{id: web, "
			    "action: allow, match: {proto: tcp}}]}\n- {id: office, mode: enforce, sources: "
			    "{cidrs: [",
			    second_sources, "]}, default_action: allow}\n");
	};
	REQUIRE(warnings(document("deny", "10.0.0.0/8")).size() == 1);
	CHECK(contains(warnings(document("deny", "10.0.0.0/8"))[0], "falls through to group 'office'"));
	CHECK(warnings(document("deny", "10.1.0.0/16")).empty());
	CHECK(contains(warnings(document("allow", "10.1.0.0/16"))[0], "is allowed by default_policy"));
}

TEST_CASE("every enforced deny that an audit-mode deny opens is named")
{
	const policy::Compile compile = [](const model::Policy &policy) {
		return policy::compile(policy, {{{ipv4(0x0a000000), 8}}}, {});
	};
	const auto opened = [&](std::string_view rules) {
		const auto parsed = policy::parse(
			text("default_policy: deny\nsource_groups: [{id: g, mode: enforce, sources: "
			     "{cidrs: [10.0.0.0/24]}, rules: [",
			     rules, "]}]"),
			Syntax::yaml);
		REQUIRE(parsed);
		const auto compiled = compile(*parsed);
		REQUIRE(compiled);
		std::string words;
		for (const policy::Warning &warning : policy::opened_by_audit(*parsed, *compiled, compile))
			words += warning.what + '\n';
		return words;
	};
	const std::string watch = "{id: watch, mode: audit, allow_in_audit: true, action: deny, match: "
				  "{proto: tcp, dst_ports: [25]}}";
	CHECK(opened(watch) == "audit mode: 'g/watch' allows traffic that is denied by default_policy, such "
			       "as tcp 10.0.0.1 -> 1.2.3.4:25\n");
	CHECK(contains(
		opened(watch + ", {id: strict, action: deny, match: {proto: tcp, dst_ports: [20-30]}}"),
		"denied by 'g/strict'"));
	CHECK(opened(watch + ", {id: rest, action: allow, match: {}}").empty());
	CHECK(opened("{id: watch, mode: audit, action: deny, match: {proto: tcp}}").empty());
	CHECK(opened("{id: strict, action: deny, match: {proto: tcp}}").empty());
}
