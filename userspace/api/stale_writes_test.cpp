// Tests that a write with the tag of an older state changes nothing.
#include "api/stale_writes.h"

#include "api/route_fixture.h"
#include "base/text.h"
#include "store/records/records.h"

namespace neuwerk::api {

namespace {

constexpr std::string_view accounts = "/api/v1/service-accounts", level = "/api/v1/settings/log-level";

// Runs between the check of the tag and the handler.
std::function<void()> meanwhile;

struct Tagged : RouteFixture {
	Tagged()
	    : RouteFixture([](Routes &routes, Services &services) {
		      add_service_accounts_routes(routes, services);
		      add_settings_routes(routes, services);
		      add_node_settings_routes(routes, services);
		      for (Route &route : routes)
			      if (route.change)
				      route.change = [change = route.change](const Call &call,
									     state::Session &session) {
					      if (const auto other = std::exchange(meanwhile, nullptr))
						      other();
					      return change(call, session);
				      };
		      refuse_stale_writes(routes, services.store);
	      })
	{
	}

	std::string create(std::string_view name)
	{
		const auto made =
			send(Method::post, accounts, text(R"({"role":"admin","name":")", name, "\"}"));
		return text(accounts, '/', made.tree().at("id").as_string().c_str());
	}
	std::string account_tag(std::size_t index)
	{
		return get(text(accounts, "?etags=true")).tree().at(index).at("etag").as_string().c_str();
	}
};

} // namespace

TEST_CASE("a write with the tag of an older account changes nothing, and other accounts do not matter")
{
	Tagged bench;
	const std::string first = bench.create("first"), second = bench.create("second");
	const Headers seen{{"If-Match", bench.account_tag(0)}};
	CHECK_FALSE(bench.get(accounts).tree().at(0).as_object().contains("etag"));
	CHECK(bench.get(text(accounts, "?etags=yes")).status == 400);
	CHECK(bench.send(Method::erase, second).status == 204);
	CHECK(bench.send(Method::put, first, R"({"name":"first","role":"readonly"})", seen).status == 200);
	const std::string stored = bench.everything_stored();
	for (const Method method : {Method::put, Method::erase}) {
		const Answer stale = bench.send(method, first, R"({"name":"first","role":"admin"})", seen);
		CHECK(stale.status == 409);
		CHECK(stale.error().starts_with("the service account has changed since you read it"));
	}
	CHECK(bench.everything_stored() == stored);
	CHECK(bench.send(Method::erase, first, "", {{"If-Match", bench.account_tag(0)}}).status == 204);
}

TEST_CASE("each setting has a tag, also before it is set")
{
	Tagged bench;
	for (const auto &[name, body] : {std::pair("performance-mode", R"({"enabled":false})"),
					 {"threat-intel", R"({"enabled":false})"},
					 {"log-level", R"({"level":"debug"})"},
					 {"log-format", R"({"format":"json"})"}}) {
		CAPTURE(name);
		const std::string path = text("/api/v1/settings/", name),
				  tag = bench.get(path).header("ETag");
		CHECK(bench.get(path + "?etags=true").tree().at("etag").as_string() == tag);
		CHECK(bench.send(Method::put, path, body, {{"If-Match", R"("other", )" + tag}}).status ==
		      200);
		for (const std::string &stale : {tag, std::string()})
			CHECK(bench.send(Method::put, path, body, {{"If-Match", stale}}).status == 409);
		CHECK(bench.send(Method::put, path, body, {{"If-Match", "*"}}).status == 200);
	}
}

TEST_CASE("members that seal a secret differently compute the same tag")
{
	Tagged bench;
	const auto tag_of = [&](std::string_view more) {
		bench.put_record(records::key::log_level, text(R"({"level":"info",)", more, '}'));
		return bench.get(level).header("ETag");
	};
	const std::string tag = tag_of(R"("write_id":"1","secret_envelope":"a")");
	CHECK(tag_of(R"("secret_envelope":"b","write_id":"1")") == tag);
	CHECK(tag_of(R"("write_id":"2","secret_envelope":"a")") != tag);
}

TEST_CASE("a change between the check and the write is kept")
{
	for (const bool has_key : {false, true}) {
		Tagged bench;
		Headers headers{{"If-Match", bench.get(level).header("ETag")}};
		if (has_key)
			headers.emplace_back("Idempotency-Key", "k");
		meanwhile = [&] {
			CHECK(bench.send(Method::put, level, R"({"level":"error"})").status == 200);
		};
		CHECK(bench.send(Method::put, level, R"({"level":"debug"})", headers).status == 409);
		CHECK(bench.get(level).tree().at("level") == "error");
	}
}

TEST_CASE("a repeated write gets its first answer, although it has changed the tag")
{
	Tagged bench;
	bench.now_ms = 0; // The store dates the answer by the real clock.
	const Headers headers{{"If-Match", bench.get(level).header("ETag")}, {"Idempotency-Key", "k"}};
	CHECK(bench.send(Method::put, level, R"({"level":"debug"})", headers).status == 200);
	const Answer again = bench.send(Method::put, level, R"({"level":"debug"})", headers);
	CHECK(again.status == 200);
	CHECK(again.header(repeated_header) == "true");
}

} // namespace neuwerk::api
