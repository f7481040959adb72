// Tests the routes for signing keys and personal tokens.
#include "api/handler_fixture.h"

#include "base/text.h"

using namespace neuwerk;
using namespace neuwerk::api;

namespace json = boost::json;

namespace {

struct Keys : HandlerFixture {
	Keys() : HandlerFixture(add_keys_routes) {}
};

} // namespace

TEST_CASE("keys are listed, rotated and retired")
{
	Keys keys;
	const auto before = array_of(keys.call(Method::get, "/api/v1/local/keys"));
	REQUIRE(before.size() == 1);
	const auto rotated = object_of(keys.call(Method::post, "/api/v1/local/keys/rotate"));
	CHECK(rotated.at("signing") == true);
	const auto after = array_of(keys.call(Method::get, "/api/v1/local/keys"));
	REQUIRE(after.size() == 2);
	CHECK(after[1] == rotated);
	const auto &old = after[0].as_object();
	CHECK(old.at("kid") == before[0].as_object().at("kid"));
	CHECK(old.at("active") == true);
	CHECK(old.at("signing") == false);
	CHECK(old.at("created_at") == "2027-01-15T08:00:00Z");

	const auto retire = [&](const std::string &kid) {
		return outcome_of(keys.call(Method::post, "/api/v1/local/keys/{kid}/retire", "", {kid}));
	};
	CHECK(retire(text_of(rotated, "kid")) == "409 cannot retire active signing key");
	CHECK(retire("nobody") == "404 unknown kid nobody");
	CHECK(retire(text_of(old, "kid")) == "204");
	CHECK(array_of(keys.call(Method::get, "/api/v1/local/keys"))[0].as_object().at("active") == false);
}

TEST_CASE("a token for a person is minted over the local socket only")
{
	Keys keys;
	for (const auto &route : keys.routes)
		CHECK(route.access == Access::local);
	const auto mint = [&](std::string_view body) {
		return keys.call(Method::post, "/api/v1/local/tokens", body);
	};
	const auto minted = mint(R"({"sub":"alice","ttl":"2h","roles":["Admin"]})");
	REQUIRE(outcome_of(minted) == "200");
	const std::string authorization = "Bearer " + text_of(object_of(minted), "token");
	const auto subject = keys.identity->authenticate({authorization, std::nullopt});
	REQUIRE(subject);
	CHECK(subject->sub == "alice");
	CHECK(subject->expires_s == 1'800'007'200);
	CHECK(subject->is_admin());

	const struct {
		std::string_view body, outcome;
	} rows[] = {
		{R"({"sub":""})", "400 sub is required"},
		{R"({"sub":"a","ttl":"soon"})", "400 invalid ttl duration: soon"},
		{R"({"sub":"a","ttl":"0"})", "400 ttl must be positive"},
		{R"({"sub":"a","kid":"nobody"})", "404 signing key not found"},
		{R"({"sub":"a","ttl":null,"kid":null,"roles":null})", "200"},
	};
	for (const auto &row : rows) {
		CAPTURE(row.body);
		CHECK(outcome_of(mint(row.body)) == row.outcome);
	}
	for (const char *body :
	     {"", "{}", R"({"sub":1})", R"({"sub":"a","ttl":5})", R"({"sub":"a","roles":"x"})"}) {
		CAPTURE(body);
		CHECK(outcome_of(mint(body)).starts_with("400 invalid json: "));
	}
}
