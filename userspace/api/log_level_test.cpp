// The level of every member's log over its routes.
#include "api/route_fixture.h"

#include "store/records/records.h"

namespace neuwerk::api {

namespace {

constexpr std::string_view path = "/api/v1/settings/log-level";

struct LogLevelRoutes : RouteFixture {
	LogLevelRoutes() : RouteFixture(add_node_settings_routes) {}
};

const json::value none = json::parse(R"({"level":null,"expires_at":null})");

} // namespace

TEST_CASE("the log level is each member's own until somebody sets it, and again when it is deleted")
{
	LogLevelRoutes bench;
	CHECK(bench.get(path).tree() == none);
	const Answer put = bench.send(Method::put, path, R"({"level":"debug"})");
	CHECK(put.tree() == json::parse(R"({"level":"debug","expires_at":null})"));
	CHECK(bench.get(path).body == put.body);
	CHECK(bench.send(Method::erase, path).tree() == none);
	CHECK(bench.get(path).tree() == none);
}

TEST_CASE("a log level with an end says when, and is none afterwards")
{
	LogLevelRoutes bench;
	const Answer put = bench.send(Method::put, path, R"({"level":"warning","ttl_secs":900})");
	CHECK(put.status == 200);
	CHECK(put.tree().at("expires_at").is_string());
	CHECK(bench.get(path).body == put.body);
	bench.put_record(records::key::log_level, R"({"level":"debug","until_ms":1000})");
	CHECK(bench.get(path).tree() == none);
}

TEST_CASE("a log level is one of four words, and its end within a month")
{
	LogLevelRoutes bench;
	check_refusals(bench, Method::put, path,
		       {{"{}", 400, "invalid json: *"},
			{R"({"level":"loud"})", 400, "invalid json: *"},
			{R"({"level":"debug","ttl_secs":-1})", 400, "invalid json: ttl_secs*"},
			{R"({"level":"debug","ttl_secs":2592001})", 400, "invalid json: ttl_secs*"}});
	CHECK(bench.get(path).tree() == none);
}

} // namespace neuwerk::api
