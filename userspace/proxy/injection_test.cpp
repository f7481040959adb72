// Tests the replacement of placeholders in headers and queries, and the search for the others.
#include "proxy/injection.h"

#include "base/crypto/crypto.h"
#include "proxy/unreplaced.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::proxy;

namespace {

struct InjectionFixture {
	// Returns what the server gets, or the name of the refusal.
	[[nodiscard]] std::string sent(const std::string &value,
				       std::string_view name = "Authorization") const
	{
		const model::InjectionRule *const rules[] = {&first, &longer};
		const inspection::Header header{name, value};
		const auto made = inject({rules, secrets, "api.example", is_verified}, {&header, 1}, "/");
		if (!made) {
			CHECK(!made.error().body().contains("ONE"));
			return std::string(inspection::row_of(made.error().reason).name);
		}
		return made->empty() ? value : made->front().to;
	}

	[[nodiscard]] std::string sent_target(const std::string &target) const
	{
		const model::InjectionRule *const rules[] = {&first, &longer};
		const std::string parameters[] = {"two=key"};
		const auto made =
			inject({rules, secrets, "api.example", is_verified, parameters}, {}, target);
		if (!made)
			return std::string(inspection::row_of(made.error().reason).name);
		return made->empty() ? target : made->front().to;
	}

	model::InjectionRule first{"a", "one", "stand-in", {}, {}, {"authorization"}},
		longer{"b", "two", "stand-in-2", {}, {}, {"authorization", "x-key"}};
	Secrets secrets{{"one", {"ONE", {"api.example"}}}, {"two", {"stand-in!", {"*.example"}}}};
	bool is_verified = true;
};

std::string basic(std::string_view credentials)
{
	return "Basic " + crypto::to_base64(credentials);
}

} // namespace

TEST_CASE_FIXTURE(InjectionFixture, "the longest placeholder counts, and a value is not searched again")
{
	CHECK(sent("Bearer stand-in") == "Bearer ONE");
	CHECK(sent("a=stand-in-2,b=stand-in;") == "a=stand-in!,b=ONE;");
	CHECK(sent("Bearer own") == "Bearer own");
}

TEST_CASE_FIXTURE(InjectionFixture, "each rule fills only its own headers")
{
	CHECK(sent("stand-in-2", "X-KEY") == "stand-in!");
	CHECK(sent("stand-in", "x-key") == "stand-in");
	CHECK(sent("stand-in", "origin") == "stand-in");
}

// agentcage/agentcage#249, Hansehart/o3s#97
TEST_CASE_FIXTURE(InjectionFixture, "Basic credentials are decoded")
{
	CHECK(sent(basic("git:stand-in")) == basic("git:ONE"));
	CHECK(sent(basic("stand-in:")) == basic("ONE:"));
	CHECK(sent("bASIC  eDpzdGFuZC1pbg") == "bASIC " + crypto::to_base64("x:ONE"));
	CHECK(sent("Basic stand-in") == "Basic ONE"); // The secret is the encoded form, as npm stores it.
	for (const char *other : {"Basic", "Basic ", "Basic =", "Basic !!!", "Basic Z2l0Om93bg"})
		CHECK(sent(other) == other);
}

TEST_CASE_FIXTURE(InjectionFixture, "a placeholder whose secret cannot be sent refuses the request")
{
	SUBCASE("missing")
	{
		secrets.erase("one");
	}
	SUBCASE("for another host")
	{
		secrets["one"].hosts = {"other.example"};
	}
	SUBCASE("with a line break")
	{
		secrets["one"].value = "ONE\r\nHost: other";
	}
	SUBCASE("to an unverified server")
	{
		is_verified = false;
	}
	CHECK(sent("Bearer stand-in") == "no_secret");
	CHECK(sent(basic("git:stand-in")) == "no_secret");
	CHECK(sent("Bearer own") == "Bearer own");
}

// dmno-dev/varlock#934
TEST_CASE_FIXTURE(InjectionFixture, "placeholders cannot inflate a request")
{
	std::string value;
	for (std::size_t i = 0; i < placeholder_limit_count; i++)
		value += "stand-in";
	CHECK(sent(value).ends_with("ONEONE"));
	CHECK(sent(value + "stand-in") == "bad_request");
}

// docker/sbx-releases#267
TEST_CASE_FIXTURE(InjectionFixture, "a secret fills only its own query parameter, and is encoded there")
{
	CHECK(sent_target("/a?q=stand-in-2&key=stand-in-2&z&key=x.stand-in-2") ==
	      "/a?q=stand-in-2&key=stand-in%21&z&key=x.stand-in%21");
	for (const char *other :
	     {"/key=stand-in-2", "/?key=stand-in", "/?Key=stand-in-2", "/?stand-in-2", "/?", "*"})
		CHECK(sent_target(other) == other);
	is_verified = false;
	CHECK(sent_target("/?key=stand-in-2") == "no_secret");
}

TEST_CASE("the places of a placeholder are those that the server gets")
{
	Head request{.method = "GET", .target = "/stand-in?a=1&key=stand-in"};
	request.fields.add("Authorization", "stand-in");
	request.fields.add("X-Login", basic("git:stand-in"));
	const Admission admission{.replacements = {{"Authorization", "stand-in", "ONE"}}};
	CHECK(places_of("stand-in", request, admission) ==
	      std::vector<Place>{{"header", "x-login"}, {"path"}, {"query", "key"}});
}

TEST_CASE("a placeholder in a body is found once, however the body is cut")
{
	const std::string_view body = "stand-stand-in&again=stand-in";
	for (std::size_t size = 1; size <= body.size(); size++) {
		BodySearch search("stand-in"), other("stand-in-2");
		int count = 0;
		for (std::size_t at = 0; at < body.size(); at += size) {
			count += search.finds(body.substr(at, size)) ? 1 : 0;
			CHECK(!other.finds(body.substr(at, size)));
		}
		CHECK(count == 1);
	}
}

TEST_CASE_FIXTURE(InjectionFixture, "a response is guarded against each form of a long secret of its host")
{
	const model::InjectionRule *const rules[] = {&first};
	const std::string value = "a/b+c=0123456789", other = "https://a.example/";
	const Replacement sent_basic{"Authorization", basic("git:stand-in"), basic("git:" + value)};
	const auto masked = [&](const std::string &written) {
		Fields fields;
		fields.add("Location", written);
		guard_for({rules, secrets, "api.example", true}, {&sent_basic, 1})->mask(fields);
		return std::string(fields.all().front().value);
	};
	CHECK(guard_for({rules, secrets, "api.example", true}, {}) == nullptr);
	secrets["one"].value = value;
	CHECK(guard_for({rules, secrets, "other.example", true}, {}) == nullptr);
	for (const char *form : {"a/b+c=0123456789", "a%2Fb%2Bc%3D0123456789", R"(a\/b+c=0123456789)"})
		CHECK(masked(other + form) == other + "stand-in");
	CHECK(masked(sent_basic.to) == sent_basic.from);
	for (const std::string user : {"a:", "ab:", "abcdef:"})
		CHECK(!masked(basic(user + value)).contains(basic(user + value).substr(18, 12)));
}
