// Tests the rules in mode intercept, and the decoding of paths.
#include "policy/inspection/test_policy.h"

namespace neuwerk::inspection::test {

namespace {

std::string http_rule(std::string_view id, std::string_view action, std::string_view http,
		      std::string_view more = "")
{
	return text("{id: ", id, ", action: ", action, more, ", match: {tls: {mode: intercept, http: {", http,
		    "}}}}");
}

std::string ask(const std::vector<std::string> &rules, std::string_view method, std::string_view target,
		const std::vector<Header> &headers = {}, std::string_view default_action = "deny")
{
	const Selection selection = select(rules, Protocol::tls, "a.test", default_action);
	return summary(selection, selection.evaluate({}, {method, "a.test", target, headers}));
}

const std::string allow_all = "{id: all, action: allow, match: {}}";

} // namespace

TEST_CASE("the first rule whose selectors all match decides a request")
{
	const std::vector rules{
		http_rule("secret", "deny", "request: {path: {prefix: [/docs/secret]}}"),
		http_rule("read", "allow", "request: {methods: [GET], path: {prefix: [/docs/]}}"),
		http_rule("post", "allow",
			  "request: {methods: [post], path: {exact: [/form], regex: '^/v[12]$'}}")};
	CHECK(ask(rules, "GET", "/docs/a?x=1") == "allow g/read");
	CHECK(ask(rules, "GET", "/docs/secret/a") == "deny g/secret policy");
	CHECK(ask(rules, "GET", "/docs/%73ecret") == "deny g/secret policy");
	CHECK(ask(rules, "POST", "/docs/a") == "deny g policy");
	CHECK(ask(rules, "POST", "/form?a") == "allow g/post");
	CHECK(ask(rules, "POST", "/v2") == "allow g/post");
	CHECK(ask(rules, "POST", "/form/") == "deny g policy");
	CHECK(ask(rules, "GET", "/docs/../admin") == "deny g bad_path");
}

TEST_CASE("a request that misses an allow rule reaches later rules, but no default that allows")
{
	const std::string read = http_rule("read", "allow", "request: {methods: [GET]}");
	CHECK(ask({read}, "POST", "/", {}, "allow") == "deny g/read policy");
	CHECK(ask({read, allow_all}, "POST", "/") == "allow g");
	CHECK(ask({http_rule("post", "deny", "request: {methods: [POST]}")}, "GET", "/", {}, "allow") ==
	      "allow g");
	CHECK(ask({http_rule("post", "deny", "request: {methods: [POST]}")}, "post", "/", {}, "allow") ==
	      "deny g/post policy");
	const Selection ssh = select({read}, Protocol::other, "", "allow");
	CHECK(summary(ssh, ssh.evaluate()) == "deny g/read policy");
}

TEST_CASE("a connection is intercepted only for the hosts of a rule, and not after an earlier rule decides")
{
	const std::vector<std::string> rules{
		"{id: pinned, action: allow, match: {tls: {sni: [bank.test]}}}",
		http_rule("read", "allow", "request: {host: {regex: '^(a|bank)[.]test$'}}"), allow_all};
	const auto connect = [&](Protocol protocol, const std::string &name, std::uint16_t port = 443) {
		const Selection selection = select(rules, protocol, name, "deny", port);
		return summary(selection, selection.evaluate());
	};
	CHECK(connect(Protocol::tls, "bank.test") == "allow g/pinned");
	CHECK(connect(Protocol::tls, "a.test") == "intercept g/read");
	CHECK(connect(Protocol::tls, "") == "intercept g/read");
	CHECK(connect(Protocol::tls, "b.test") == "allow g");
	CHECK(connect(Protocol::http, "a.test", 80) == "intercept g/read");
	CHECK(connect(Protocol::http, "a.test") == "allow g");
	CHECK(connect(Protocol::unreadable, "") == "deny g/read unreadable_handshake");
}

TEST_CASE("a repeated parameter or header must match every time to allow, and once to deny")
{
	const std::string wanted =
		"request: {query: {key_values_exact: {repo: [a b]}}, headers: {regex: {X-Team: '^ci$'}}}";
	const std::vector allowing{http_rule("r", "allow", wanted)},
		denying{http_rule("r", "deny", wanted), allow_all};
	const std::vector<Header> once{{"X-TEAM", "ci"}}, twice{{"x-team", "ci"}, {"X-Team", "other"}};
	CHECK(ask(allowing, "GET", "/?x&r%65po=a+b", once) == "allow g/r");
	CHECK(ask(allowing, "GET", "/?repo=a%20b&repo=c", once) == "deny g policy");
	CHECK(ask(allowing, "GET", "/?repo=a+b", twice) == "deny g policy");
	CHECK(ask(allowing, "GET", "/?repo=a+b") == "deny g policy");
	CHECK(ask(denying, "GET", "/?repo=c&repo=a+b", twice) == "deny g/r policy");
	CHECK(ask(denying, "GET", "/?repo=c", twice) == "allow g");
}

TEST_CASE("a fragment does not hide a parameter, and does not supply one")
{
	const std::string wanted = "request: {query: {key_values_exact: {mode: [admin]}}}";
	CHECK(ask({http_rule("r", "deny", wanted), allow_all}, "GET", "/?mode=admin#") ==
	      "deny g/r bad_path");
	CHECK(ask({http_rule("r", "allow", wanted)}, "GET", "/?a#&mode=admin") == "deny g/r bad_path");
	CHECK(ask({http_rule("r", "allow", "request: {methods: [GET]}")}, "GET", "/?a#b") == "allow g/r");
}

TEST_CASE("cookies in several fields match as they do in one")
{
	const std::string both = "request: {headers: {regex: {Cookie: 'a=1; b=2'}}}";
	const std::vector<Header> split{{"cookie", "a=1"}, {"accept", "*/*"}, {"cookie", "b=2"}};
	CHECK(ask({http_rule("r", "allow", both)}, "GET", "/", split) == "allow g/r");
	CHECK(ask({http_rule("r", "deny", both), allow_all}, "GET", "/", split) == "deny g/r policy");
	const std::string one = "request: {headers: {exact: {cookie: [b=2]}}}";
	CHECK(ask({http_rule("r", "allow", one)}, "GET", "/", split) == "deny g policy");
	CHECK(ask({http_rule("r", "deny", one), allow_all}, "GET", "/", split) == "deny g/r policy");
	CHECK(ask({http_rule("r", "allow", "request: {headers: {regex: {cookie: '.*'}}}")}, "GET", "/") ==
	      "deny g policy");
}

TEST_CASE("headers and parameters can be required or forbidden")
{
	const std::vector rules{http_rule("r", "allow",
					  "request: {query: {keys_present: [page]}, headers: "
					  "{require_present: [accept], deny_present: [cookie]}}")};
	CHECK(ask(rules, "GET", "/?page", {{"Accept", ""}}) == "allow g/r");
	CHECK(ask(rules, "GET", "/page", {{"Accept", ""}}) == "deny g policy");
	CHECK(ask(rules, "GET", "/?page") == "deny g policy");
	CHECK(ask(rules, "GET", "/?page", {{"Accept", ""}, {"Cookie", "a"}}) == "deny g policy");
}

TEST_CASE("a rule about the response decides when the response is known")
{
	const std::string html = "response: {headers: {exact: {content-type: [text/html]}}}";
	const auto respond = [](const std::vector<std::string> &rules, std::string_view type) {
		const Selection selection = select(rules, Protocol::tls, "a.test");
		const Header header{"Content-Type", type};
		const Headers response(&header, 1);
		return summary(selection, selection.evaluate({}, {"GET", "a.test", "/"}, &response));
	};
	const std::vector allowing{http_rule("r", "allow", html)},
		denying{http_rule("r", "deny", html), allow_all};
	CHECK(ask(allowing, "GET", "/") == "allow g/r until the response");
	CHECK(respond(allowing, "text/html") == "allow g/r");
	CHECK(respond(allowing, "image/png") == "deny g policy");
	CHECK(ask(denying, "GET", "/") == "allow g until the response");
	CHECK(ask({denying[0]}, "GET", "/") == "deny g policy");
	CHECK(respond(denying, "text/html") == "deny g/r policy");
	CHECK(respond(denying, "image/png") == "allow g");
}

TEST_CASE("audit mode reports a denied request, and an ambiguous path gains nothing from it")
{
	const std::string_view admin = "request: {path: {prefix: [/admin]}}";
	const std::string watch = http_rule("r", "deny", admin, ", mode: audit");
	CHECK(ask({watch}, "GET", "/admin") == "deny g policy");
	CHECK(ask({watch, allow_all}, "GET", "/admin") == "allow g/r policy");
	const std::vector rules{http_rule("r", "deny", admin, ", mode: audit, allow_in_audit: true")};
	CHECK(ask(rules, "GET", "/admin") == "allow g/r policy");
	CHECK(ask(rules, "GET", "/a/../b") == "deny g policy");
}

TEST_CASE("an ambiguous path is refused only if one of its readings is denied")
{
	const std::string_view admin = "request: {path: {prefix: [/admin/], regex: '[.]exe$'}}";
	const std::vector enforced{http_rule("r", "deny", admin), allow_all},
		audited{http_rule("r", "deny", admin, ", mode: audit"), allow_all};
	for (const char *path :
	     {"/web/https://a.test/", "/queues/%2F/jobs", "//app.js", "/CORP%5Cname", "/50%", "/a/../b"})
		CHECK_MESSAGE(ask(enforced, "GET", path) == "allow g", std::string(path));
	for (const char *path :
	     {"//admin/a", "/%2Fadmin/a", "/admin%5Ca", "/a//../admin/b", "/a/..;x/admin/b",
	      "/a%2Fb/%2e%2e/admin/c", "/a/%252e%252e/admin/b", "//host/admin/a", "/admin/../a", "/a.exe//",
	      "/a.exe/b/..", "/a.exe%00.txt", "/%u0061dmin/a"}) {
		CHECK_MESSAGE(ask(enforced, "GET", path) == "deny g/r bad_path", std::string(path));
		CHECK_MESSAGE(ask(audited, "GET", path) == "allow g/r bad_path", std::string(path));
	}
	CHECK(ask(enforced, "GET", "/admin//a") == "deny g/r policy");
	std::string layered = "//a%";
	for (int i = 0; i < 200; i++)
		layered += "25";
	CHECK(path_readings(layered).empty());
}

TEST_CASE("a byte that is not UTF-8 does not hide a path from a pattern")
{
	const std::vector rules{http_rule("r", "deny", "request: {path: {regex: '^/repo/.*/admin'}}"),
				allow_all};
	CHECK(ask(rules, "GET", "/repo/%ff/admin") == "deny g/r policy");
	CHECK(ask(rules, "GET", "/repo/%ff/user") == "allow g");
}

TEST_CASE("a path is decoded, unless servers may disagree about it")
{
	CHECK(decoded_path("/@scope%2fpkg?a=/../") == "/@scope/pkg");
	CHECK(decoded_path("/a%20b/.well-known/..c/100%25") == "/a b/.well-known/..c/100%");
	CHECK(decoded_path("/./deb/././Packages?a=/./") == "/deb/Packages");
	CHECK(decoded_path("/a./.") == "/a./");
	CHECK(decoded_path("/") == "/");
	CHECK(decoded_path("*") == "*");
	for (const char *target : {"",
				   "a",
				   "/a/../b",
				   "/a/%2e/b",
				   "/a/.;x/b",
				   "/a%2f./b",
				   "/a/.//b",
				   "/a/./../b",
				   "/a/%2e%2E/b",
				   "/a%2f..%2fb",
				   "//a",
				   "/a/%2fb",
				   "/a\\b",
				   "/a%5cb",
				   "/a/..;x/b",
				   "/a/%252e%252e/b",
				   "/a%00",
				   "/a%",
				   "/a%4",
				   "/a%zz",
				   "/a%+1",
				   "/a#b"})
		CHECK_MESSAGE(!decoded_path(target), std::string(target));
}

} // namespace neuwerk::inspection::test
