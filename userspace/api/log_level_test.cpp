// Tests the routes for the cluster-wide log level.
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

TEST_CASE("each member uses its own log level until the setting is written, and after it is deleted")
{
	LogLevelRoutes bench;
	CHECK(bench.get(path).tree() == none);
	const Answer put = bench.send(Method::put, path, R"({"level":"debug"})");
	CHECK(put.tree() == json::parse(R"({"level":"debug","expires_at":null})"));
	CHECK(bench.get(path).body == put.body);
	CHECK(bench.send(Method::erase, path).tree() == none);
	CHECK(bench.get(path).tree() == none);
}

TEST_CASE("a temporary log level reports its expiry, and is unset afterwards")
{
	LogLevelRoutes bench;
	const Answer put = bench.send(Method::put, path, R"({"level":"warning","ttl_secs":900})");
	CHECK(put.status == 200);
	CHECK(put.tree().at("expires_at").is_string());
	CHECK(bench.get(path).body == put.body);
	bench.put_record(records::key::log_level, R"({"level":"debug","until_ms":1000})");
	CHECK(bench.get(path).tree() == none);
}

TEST_CASE("a log level has one of four values, and its expiry is within a month")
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
