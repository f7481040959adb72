// Tests login, logout and whoami as browsers and scripts use them.
#include "api/handler_fixture.h"

#include "base/temporary_directory.h"
#include "base/text.h"
#include "features/sessions/authenticator.h"
#include "features/sessions/revocation_kinds.h"

using namespace neuwerk;
using namespace neuwerk::api;

namespace json = boost::json;

namespace {

constexpr std::string_view login_path = "/api/v1/auth/token-login";

std::string cookie_of(const Response &response)
{
	for (const auto &[key, value] : response.headers)
		if (key == "set-cookie")
			return value;
	return "";
}

struct Session : HandlerFixture {
	Session() : HandlerFixture([](api::Routes &, Services &) {})
	{
		add_session_routes(routes, *identity, authenticator);
	}

	std::string mint(const std::vector<std::string> &roles = {})
	{
		return identity->mint({.sub = "alice", .roles = roles}).value();
	}
	Response log_in(std::string_view token)
	{
		return call(Method::post, login_path, json::serialize(json::object{{"token", token}}));
	}

	neuwerk::daemon::GossipConfig config;
	neuwerk::daemon::Links links;
	neuwerk::daemon::DirectMessages messages;
	TemporaryDirectory events_folder;
	neuwerk::daemon::EventLog log{events_folder.path(), [this] { return now_ms; }};
	neuwerk::daemon::FabricEvents events{links, log};
	neuwerk::daemon::Authenticator authenticator{config, links,  messages,
						     log,    events, [this] { return now_ms; }};
};

} // namespace

TEST_CASE("a good token comes back as a cookie, with the user that it names")
{
	Session session;
	const std::string token = session.mint({"admin"});
	for (const std::string &written :
	     {token, "  " + token + "\n", "Bearer " + token, "bearer  " + token, " Bearer " + token}) {
		CAPTURE(written);
		const auto response = session.log_in(written);
		REQUIRE(outcome_of(response) == "200");
		CHECK(object_of(response) == json::object{{"sub", "alice"},
							  {"sa_id", nullptr},
							  {"exp", 1'800'000'000 + 7'776'000},
							  {"roles", json::array{"admin"}}});
		CHECK(cookie_of(response) ==
		      "neuwerk_auth=" + token + "; HttpOnly; Secure; SameSite=Strict; Path=/");
	}
	CHECK(object_of(session.log_in(session.mint())).at("roles") == json::array{});
}

TEST_CASE("a login that cannot succeed says why, and sets no cookie")
{
	Session session;
	const struct {
		std::string body, outcome;
	} rows[] = {
		{R"({"token":""})", "400 token is required"},
		{R"({"token":" \t"})", "400 token is required"},
		{R"({"token":"Bearer "})", "401 jwt missing claims"},
		{R"({"token":"bad"})", "401 jwt missing claims"},
		{R"({"token":")" + std::string(8192, 'x') + "\"}", "401 jwt missing claims"},
		{R"({"token":")" + std::string(8193, 'x') + "\"}", "400 token too large"},
	};
	for (const auto &row : rows) {
		CAPTURE(row.body);
		const auto response = session.call(Method::post, login_path, row.body);
		CHECK(outcome_of(response) == row.outcome);
		CHECK(cookie_of(response).empty());
	}
	for (const char *body : {"", "{", "[]", "{}", R"({"token":7})", R"({"token":null})"}) {
		CAPTURE(body);
		CHECK(outcome_of(session.call(Method::post, login_path, body))
			      .starts_with("400 invalid json: "));
	}
}

TEST_CASE("the twentieth failure of a token still answers 401, the next request 429, others are let in")
{
	Session session;
	const std::string good = session.mint();
	for (int i = 0; i < 20; i++)
		CHECK(outcome_of(session.log_in("bad")) == "401 jwt missing claims");
	CHECK(outcome_of(session.log_in("bad")) == "429 too many login attempts");
	CHECK(outcome_of(session.log_in(good)) == "200");
	session.peer = "192.0.2.2";
	CHECK(outcome_of(session.log_in("bad")) == "401 jwt missing claims");
}

TEST_CASE("a success forgets the failures before it")
{
	Session session;
	const std::string token = session.mint();
	const std::int64_t minted_ms = session.now_ms;
	const auto log_in_at = [&](std::int64_t time_ms) {
		session.now_ms = time_ms;
		return outcome_of(session.log_in(token));
	};
	for (int i = 0; i < 19; i++)
		CHECK(log_in_at(minted_ms - 3'600'000) == "401 jwt issued in the future");
	CHECK(log_in_at(minted_ms) == "200");
	for (int i = 0; i < 20; i++)
		CHECK(log_in_at(minted_ms - 3'600'000) == "401 jwt issued in the future");
	CHECK(log_in_at(minted_ms) == "429 too many login attempts");
}

TEST_CASE("without a readable key set a login is the server's fault")
{
	Session session;
	REQUIRE(session.store->write({{state::put("auth/api_keys", "{")}, "test"}));
	CHECK(outcome_of(session.log_in("a.b.c")) == "500 api auth keyset: not a JSON object");
	REQUIRE(session.store->write({{state::erase("auth/api_keys")}, "test"}));
	CHECK(outcome_of(session.log_in("a.b.c")) == "500 missing api auth keyset");
}

TEST_CASE("logout clears the cookie without authentication")
{
	Session session;
	session.subject = {};
	const auto response = session.call(Method::post, "/api/v1/auth/logout");
	CHECK(response.status == 204);
	CHECK(response.body.empty());
	CHECK(cookie_of(response) == "neuwerk_auth=; Max-Age=0; HttpOnly; Secure; SameSite=Strict; Path=/");
}

TEST_CASE("whoami shows the subject, with every member")
{
	Session session;
	session.subject = {
		.sub = "sa", .service_account = "sa", .expires_s = std::nullopt, .roles = {"readonly"}};
	CHECK(object_of(session.call(Method::get, "/api/v1/auth/whoami")) ==
	      json::object{
		      {"sub", "sa"}, {"sa_id", "sa"}, {"exp", nullptr}, {"roles", json::array{"readonly"}}});
}

TEST_CASE_FIXTURE(Session, "a logout revokes a token only if it was minted for that login")
{
	log.add_kind(neuwerk::daemon::token_kind);
	log.start();
	for (const std::string role : {"session", "admin"}) {
		const std::string token = mint({role});
		REQUIRE(authenticator.end_session(*identity,
						  {.headers = {{"cookie", "neuwerk_auth=" + token}}}));
		CHECK(log_in(token).status == (role == "session" ? 401 : 200));
	}
}

TEST_CASE_FIXTURE(Session, "a user who was disabled by a clock a year ahead can get a new token")
{
	log.add_kind(neuwerk::daemon::user_kind);
	const std::string old_token = mint();
	log.merge({"user.disabled", "alice", 0, now_ms + 365 * neuwerk::daemon::retention_ms});
	CHECK(log_in(old_token).status == 401);
	now_ms += 120'000;
	CHECK(log_in(old_token).status == 401);
	CHECK(log_in(mint()).status == 200);
}

TEST_CASE_FIXTURE(Session, "a token that an event has revoked does not count as used")
{
	log.add_kind(neuwerk::daemon::token_kind);
	state::Session session(*store, "test");
	const auto account = identity->create_account({"ci", {}, identity::Role::admin}, session).value();
	const auto revoked = identity->mint_token(account.id, {}, session).value(),
		   valid = identity->mint_token(account.id, {}, session).value();
	log.merge({"token.revoked", revoked.meta.id, 0, now_ms});
	CHECK(log_in(revoked.token).status == 401);
	CHECK_FALSE(authenticator.authenticate(*identity, {"Bearer " + revoked.token, std::nullopt}));
	CHECK(log_in(valid.token).status == 200);
	REQUIRE(session.write({state::put("test/fence", "")})); // The uses are written before this.
	const auto tokens = identity->tokens(account.id).value();
	CHECK_FALSE(tokens.at(0).last_used_at);
	CHECK(tokens.at(1).last_used_at);
}
