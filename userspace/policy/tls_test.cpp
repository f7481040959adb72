// Tests how a document states TLS rules and tests with URLs, and what it is warned of.
#include "policy/policy.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;

namespace {

Result<policy::Accepted> with_url_test(std::string_view fields)
{
	return policy::accept(
		text("source_groups: []\ntests: [{from: 10.0.0.2, expect: deny, ", fields, "}]"),
		policy::Syntax::yaml, {});
}

std::string tls_warnings(std::string_view rules, std::string_view default_action = "deny")
{
	const auto accepted = policy::accept(
		text("source_groups: [{id: g, mode: enforce, sources: {ips: [10.0.0.2]}, default_action: ",
		     default_action, ", rules: [", rules, "]}]"),
		policy::Syntax::yaml, {});
	REQUIRE(accepted);
	std::string all;
	for (const policy::Warning &warning : accepted->warnings)
		all += warning.what + '\n';
	return all;
}

} // namespace

TEST_CASE("a test with a URL gives the packet and the request, and is stored as it was meant")
{
	const auto accepted = with_url_test(
		"to: 'HTTPS://API.example.com.:8443?a=%2e#b', method: PUT, headers: {X-Team: ci}");
	REQUIRE(accepted);
	const model::PolicyTest &test = accepted->policy.tests.at(0);
	CHECK(test.hostname == "api.example.com");
	CHECK(test.packet.protocol == 6);
	CHECK(test.packet.destination_port == 8443);
	CHECK(*test.call == model::HttpCall{true, "PUT", "/?a=%2e", {{"x-team", "ci"}}});
	for (const auto &each : {accepted, with_url_test("to: 'http://192.0.2.1/a'")}) {
		CHECK(policy::parse(policy::to_json(each->policy), policy::Syntax::json) == each->policy);
		CHECK(policy::parse(each->stored, policy::Syntax::json) == each->policy);
	}
}

TEST_CASE("a mistake in a test with a URL is named")
{
	for (const auto &[fields, cause] :
	     {std::pair("to: 'ftp://a.test/'", "must begin with http"),
	      {"to: 'https://a.test/a b'", "%20"},
	      {"to: 'https://me:secret@a.test/'", "user name or password"},
	      {"to: 'https://a.test:0/'", "1 to 65535"},
	      {"to: 'https:///a'", "invalid host"},
	      {"to: 'https://[2001:db8::1]/'", "two families"},
	      {"to: 'https://a.test/', dport: 80", "TCP port 443"},
	      {"to: 'https://a.test/', proto: udp", "TCP port 443"},
	      {"to: 'https://a.test/', method: 'GET /'", "not an HTTP method"},
	      {"to: 'https://a.test/', headers: {'a:': b}", "without spaces or colons"},
	      {"to: 'https://a.test/', headers: {a: b, A: c}", "twice"},
	      {"to: a.test, proto: tcp, dport: 443, method: GET", "only a test with a URL"},
	      {"to: a.test", "proto"}}) {
		const auto refused = with_url_test(fields);
		REQUIRE_MESSAGE(!refused, std::string(fields));
		CHECK_MESSAGE(refused.error().what.contains(cause), refused.error().what);
	}
}

TEST_CASE("a TLS rule that does not do what it seems to gets a warning")
{
	const auto allow = [](std::string_view match) {
		return text("{id: r, action: allow, match: {", match, "}}");
	};
	const std::string get = "hosts: [a.test], tls: {mode: intercept, http: {request: {path: {prefix: [";
	const std::string deny = "{id: d, action: deny, match: {tls: {sni: [a.test]}}}";
	for (const auto &[rules, cause] :
	     {std::pair(allow("dst_ips: [192.0.2.1], tls: {sni: ['*.a.test']}"), "letter by letter"),
	      {allow("tls: {server_san: [a.test]}"), "denies such connections"},
	      {allow("tls: {server_san: [a.test], tls13_uninspectable: allow}"), "allows such connections"},
	      {allow(get + "docs]}}}}"), "begins with /"},
	      {allow(get + "'/docs/*']}}}}"), "no wildcard"},
	      {allow(get + "/]}, headers: {deny_present: ['Cookie:']}}}}"), "matches no header"},
	      {allow(get + "'/my%20docs/']}}}}"), "compared with the decoded path"},
	      {allow(get + "/docs/]}, methods: [get, GTE]}}}"), "'GTE' is not a standard HTTP method"},
	      {allow(get + "'/repos/*/hooks/']}}}}"), "matches only itself"},
	      {allow(get + "/], regex: '^https?://a/'}}}}"), "sees only the path"},
	      {allow(get + R"(/], regex: '^/watch\?v='}}}})"), "sees no query"},
	      {allow(get + "/]}, headers: {exact: {Content-Type: [text/html]}}}}}"), "charset"},
	      {deny + ", " + allow("hosts: [.a.test]"), "rule 'r' allows UDP port 443"},
	      {deny + ", " + allow("dst_ports: [443]"), "rule 'r' allows UDP port 443"}})
		CHECK_MESSAGE(tls_warnings(rules).contains(cause), rules);
	CHECK(tls_warnings(deny, "allow").starts_with("the default allows UDP port 443"));
	for (const std::string &rules :
	     {allow("hosts: [a.test], tls: {sni: [a.test]}"), allow(get + "/docs/]}}}}"),
	      allow("tls: {server_san: [a.test], tls13_uninspectable: probe}"),
	      deny + ", " + allow("proto: tcp")})
		CHECK(tls_warnings(rules) == "");
}
