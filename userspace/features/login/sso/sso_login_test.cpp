// Tests the reachability check and the default endpoints of SSO providers.
#include "features/login/sso/one_answer_fixture.h"

#include "features/login/sso/sso_fixture.h"
#include "features/login/sso/sso_endpoints.h"

namespace neuwerk::api {

TEST_CASE("the test of a provider asks its authorization endpoint")
{
	Sso bench;
	struct Row {
		std::string answer;
		bool is_ok;
		std::string_view details; // a trailing '*' matches a prefix
	};
	for (const Row &row : {Row{"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi", true,
				   "provider authorization endpoint reachable"},
			       Row{"HTTP/1.1 302 Found\r\nLocation: http://192.0.2.1/\r\n\r\n", true,
				   "provider authorization endpoint reachable"},
			       Row{"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", false,
				   "authorization endpoint returned 404"},
			       Row{"", false, "provider request failed: *"}}) {
		const OneAnswerServer server(row.answer);
		const json::object provider = bench.create({{"authorization_url", server.url()}});
		const Answer answer = bench.send(Method::post, Sso::path(provider) + "/test");
		CHECK(answer.status == 200);
		CHECK(answer.tree().at("ok") == row.is_ok);
		const std::string details(answer.tree().at("details").as_string());
		if (row.details.ends_with('*'))
			CHECK(details.starts_with(row.details.substr(0, row.details.size() - 1)));
		else
			CHECK(details == row.details);
	}
}

TEST_CASE("the test of a generic provider needs its three endpoints, in order")
{
	Sso bench;
	const json::object provider = bench.create({{"kind", "generic-oidc"}});
	for (const std::string_view field : {"authorization_url", "token_url", "userinfo_url"}) {
		check_refusals(bench, Method::post, Sso::path(provider) + "/test",
			       {{"", 400, text(field, " is required")}});
		REQUIRE(bench.patch(provider, {{field, "http://127.0.0.1:1/"}}).status == 200);
	}
	CHECK(bench.send(Method::post, Sso::path(provider) + "/test").tree().at("ok") == false);
}

TEST_CASE("the well-known providers have endpoints of their own")
{
	const auto login_page = [](const SsoProvider &provider) {
		return discover_endpoints(provider).value().authorization;
	};
	CHECK(login_page({.kind = "google"}) == "https://accounts.google.com/o/oauth2/v2/auth");
	CHECK(login_page({.kind = "github"}) == "https://github.com/login/oauth/authorize");
	CHECK(login_page({.kind = "github", .authorization_url = " https://x "}) == "https://x");
}

} // namespace neuwerk::api
