// Checks that the OpenAPI document is well-formed and describes every route.
#include "api/route_fixture.h"
#include "daemon/daemon_fixture.h"

#include <doctest/doctest.h>

#include <set>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

struct Table {
	std::unique_ptr<RouteFixture> bench; // owns what the routes point at
	static inline Routes routes;

	Table()
	{
		bench = std::make_unique<RouteFixture>([](Routes &own, Services &services) {
			routes = neuwerk::daemon::daemon_routes(services);
			own = routes;
		});
	}
};

// Every "$ref" below `value`.
void collect_references(const json::value &value, std::set<std::string> &out)
{
	if (const auto *object = value.if_object())
		for (const auto &[key, member] : *object) {
			if (key == "$ref")
				out.insert(std::string(member.as_string()));
			collect_references(member, out);
		}
	if (const auto *array = value.if_array())
		for (const json::value &item : *array)
			collect_references(item, out);
}

// Every object below `value` that has the key.
void collect_with(std::string_view key, const json::value &value, std::vector<json::object> &out)
{
	if (const auto *object = value.if_object()) {
		if (object->contains(key))
			out.push_back(*object);
		for (const auto &member : *object)
			collect_with(key, member.value(), out);
	}
	if (const auto *array = value.if_array())
		for (const json::value &item : *array)
			collect_with(key, item, out);
}

const std::set<std::string_view> known_tags{
	"Auth",     "Policies", "Feeds",       "Integrations", "Service Accounts",
	"Settings", "Threats",  "Diagnostics", "Distribution", "Fabric"};

} // namespace

TEST_CASE("every route is documented: tag, summary, and request and response")
{
	const Table table;
	for (const Route &route : table.routes) {
		const Documentation &about = route.documentation;
		CAPTURE(route.path);
		CAPTURE(static_cast<int>(route.method));
		CHECK(known_tags.contains(about.tag));
		CHECK(!about.summary.empty());
		if (route.reads != Reads::no_body)
			CHECK(!about.request.empty());
		if (about.success == 200 && about.response_type == "application/json")
			CHECK(!about.response.empty());
		CHECK(route.handle);
	}
}

TEST_CASE("no route is registered twice")
{
	const Table table;
	std::set<std::pair<std::string, Method>> seen;
	for (const Route &route : table.routes) {
		CAPTURE(route.path);
		CHECK(seen.emplace(route.path, route.method).second);
	}
}

TEST_CASE("the document is served, has every HTTPS route, and each reference resolves")
{
	Table table;
	const Answer answer = table.bench->get("/api/v1/openapi.json");
	REQUIRE(answer.status == 200);
	const json::value document = answer.tree();
	CHECK(document.at("openapi") == "3.1.0");
	CHECK(document.at("info").at("title") == "Neuwerk HTTP API");
	CHECK(document.at("info").at("version") == "0.1.0");
	const json::object &paths = document.at("paths").as_object();
	for (const char *path :
	     {"/api/v1/policy", "/api/v1/cluster/members", "/api/v1/cluster/members/{node_id}/remove",
	      "/api/v1/cluster/members/voters", "/api/v1/service-accounts",
	      "/api/v1/settings/performance-mode", "/api/v1/settings/threat-intel"}) {
		CAPTURE(path);
		CHECK(paths.contains(path));
	}
	for (const Route &route : table.routes) {
		CAPTURE(route.path);
		CHECK(paths.contains(route.path) == (route.access != Access::local));
	}
	const json::value &policy = paths.at("/api/v1/policy").at("get").at("parameters");
	CHECK(policy.as_array().size() == 3);
	CHECK(policy.at(1).at("name") == "consistency");
	std::set<std::string> references;
	collect_references(document, references);
	const json::object &schemas = document.at("components").at("schemas").as_object();
	for (const std::string &reference : references) {
		CAPTURE(reference);
		REQUIRE(reference.starts_with("#/components/schemas/"));
		CHECK(schemas.contains(reference.substr(21)));
	}
	for (const auto &[name, schema] : schemas) {
		CAPTURE(name);
		CHECK(schema.is_object());
	}
}

TEST_CASE("every operation has a name of its own, made of method and path")
{
	Table table;
	const json::value document = table.bench->get("/api/v1/openapi.json").tree();
	std::vector<json::object> operations;
	collect_with("operationId", document.at("paths"), operations);
	std::set<std::string> ids;
	for (const json::object &operation : operations) {
		const std::string id(operation.at("operationId").as_string());
		CAPTURE(id);
		CHECK(ids.insert(id).second);
		CHECK(id.find_first_not_of(
			      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") ==
		      std::string::npos);
	}
	std::size_t route_count = 0;
	for (const Route &route : table.routes)
		route_count += route.access != Access::local;
	CHECK(ids.size() == route_count);
	// Generated clients name their methods after these ids, so a change breaks their callers.
	for (const char *id : {"getPolicy", "putPolicy", "getPoliciesByName", "deletePoliciesById",
			       "putServiceAccountsById", "deleteServiceAccountsByIdTokensByTokenId",
			       "getHealth", "postSettingsTlsInterceptCaGenerate", "getOpenapiJson"}) {
		CAPTURE(id);
		CHECK(ids.contains(id));
	}
}

TEST_CASE("an enum holds words of one spelling, and nothing else")
{
	Table table;
	const json::value document = table.bench->get("/api/v1/openapi.json").tree();
	std::vector<json::object> enums;
	collect_with("enum", document, enums);
	CHECK(enums.size() > 30);
	for (const json::object &schema : enums) {
		const json::value &words = schema.at("enum");
		CAPTURE(json::serialize(words));
		CHECK(schema.at("type") == "string");
		std::string all;
		for (const json::value &word : words.as_array()) {
			REQUIRE(word.is_string());
			all += word.as_string();
		}
		CHECK(all.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == std::string::npos);
		CHECK((!all.contains('-') || !all.contains('_')));
	}
}

TEST_CASE("an undocumented route is visible: its schema does not parse, its parameters are printed")
{
	Routes routes;
	routes.push_back(
		{.method = Method::put,
		 .path = "/api/v1/x/{one}/y/{two}",
		 .access = Access::user,
		 .reads = Reads::json_body,
		 .documentation = {.tag = "Auth", .summary = "s", .request = "{no json", .query = {"q"}},
		 .handle = {}});
	const json::value document = json::parse(openapi(routes, {{"Error", R"({"type":"object"})"}}));
	const json::value &put = document.at("paths").at("/api/v1/x/{one}/y/{two}").at("put");
	CHECK(put.at("parameters").as_array().size() == 3);
	CHECK(put.at("parameters").at(1).at("name") == "two");
	CHECK(put.at("requestBody").at("content").at("application/json").at("schema").is_null());
	CHECK(put.at("responses").as_object().contains("403"));
	CHECK(put.at("security").as_array().size() == 2);
}

TEST_CASE("a response requires all but its optional properties, and a title makes a component")
{
	constexpr std::string_view body =
		R"({"properties": {"a": {}, "b": {"items": {"title": "B", "properties": {"c": {}}}}}, "optional": ["a"]})";
	Routes routes{
		{.method = Method::put,
		 .path = "/x",
		 .access = Access::user,
		 .reads = Reads::json_body,
		 .documentation = {.tag = "Auth", .summary = "s", .request = "#Request", .response = body},
		 .handle = {}}};
	const std::vector<Schema> schemas{{"Request", R"({"properties": {"a": {}}})"}};
	const json::value document = json::parse(openapi(routes, schemas));
	CHECK(document.at_pointer("/paths/~1x/put/responses/200/content/application~1json/schema") ==
	      json::parse(
		      R"({"properties": {"a": {}, "b": {"items": {"$ref": "#/components/schemas/B"}}}, "required": ["b"]})"));
	CHECK(document.at_pointer("/components/schemas") ==
	      json::parse(
		      R"({"Request": {"properties": {"a": {}}}, "B": {"properties": {"c": {}}, "required": ["c"]}})"));

	routes.push_back(routes.front());
	routes.back().documentation.response = R"({"title": "B", "properties": {"other": {}}})";
	CHECK(json::parse(openapi(routes, schemas)).at_pointer("/components/schemas/B").is_null());
}

TEST_CASE("the DNS cache of a node without a proxy is empty")
{
	Table table;
	CHECK(table.bench->get("/api/v1/dns-cache").tree().at("entries").as_array().empty());
}
