// The OpenAPI 3.1 document, printed from the table that serves.
#include "api/all_routes.h"

#include "api/schema_components.h"
#include "api/schemas.h"
#include "api/stale_writes.h"
#include "base/text.h"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <memory>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::array<std::string_view, 10> tags{
	"Auth",     "Policies", "Feeds",       "Integrations", "Service Accounts",
	"Settings", "Threats",  "Diagnostics", "Distribution", "Fabric"};

std::string_view method_key(Method method)
{
	switch (method) {
	case Method::get:
		return "get";
	case Method::put:
		return "put";
	case Method::post:
		return "post";
	case Method::patch:
		return "patch";
	case Method::erase:
		return "delete";
	}
	return "get";
}

// "#Name", or a schema as text. What does not parse becomes null, which a test finds.
json::value schema_of(std::string_view text)
{
	if (text.starts_with('#'))
		return {{"$ref", "#/components/schemas/" + std::string(text.substr(1))}};
	json::error_code error;
	json::value schema = json::parse(text, error);
	return error ? json::value() : schema;
}

// Objects that refuse unknown keys (those of policies) take notes all the same.
json::value with_notes(json::value schema)
{
	json::object *object = schema.if_object();
	const json::value *others = object ? object->if_contains("additionalProperties") : nullptr;
	if (others && *others == false)
		(*object)["patternProperties"] = {
			{"^x-", {{"description", "notes: kept, and without effect"}}}};
	return schema;
}

json::object parameter(std::string_view name, std::string_view place, std::string_view about)
{
	json::value value = schema_of(text('{', about, '}'));
	json::object object = value.is_object() ? std::move(value.get_object()) : json::object();
	object["name"] = name;
	object["in"] = place;
	if (place == "path")
		object["required"] = true;
	return object;
}

// PUT /api/v1/policies/by-name/{name} is putPoliciesByName, POST /api/v1/policy/test is postPolicyTest.
std::string operation_id(const Route &route)
{
	std::string_view path = route.path;
	if (constexpr std::string_view base = "/api/v1"; path.starts_with(base))
		path.remove_prefix(base.size());
	std::string id(method_key(route.method));
	while (!path.empty()) {
		path.remove_prefix(1); // the slash
		const std::string_view segment = path.substr(0, path.find('/'));
		path.remove_prefix(segment.size());
		std::string words = segment.starts_with('{') ? "By" : "";
		bool begins = true;
		for (const char c : segment) {
			const bool is_letter = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
			if (is_letter)
				words += begins && c >= 'a' ? static_cast<char>(c - 'a' + 'A') : c;
			begins = !is_letter;
		}
		if (!segment.starts_with('{') || !id.ends_with(words)) // by-name/{name} says it once
			id += words;
	}
	return id;
}

json::value content(std::string_view type, json::value schema)
{
	return json::object{{type, json::object{{"schema", std::move(schema)}}}};
}

json::array parameters_of(const Route &route)
{
	json::array parameters;
	std::string_view rest = route.path;
	while (rest.find('{') != std::string_view::npos) {
		rest.remove_prefix(rest.find('{') + 1);
		const std::string_view name = rest.substr(0, rest.find('}'));
		parameters.push_back(parameter(name, "path", parameter_of_path(name)));
	}
	for (const std::string_view name : route.documentation.query)
		parameters.push_back(parameter(name, "query", parameter_of_query(name)));
	if (checks_entity_tag(route))
		parameters.push_back({{"name", "If-Match"},
				      {"in", "header"},
				      {"description", "the object's entity tag; 409 if it has changed since"},
				      {"schema", {{"type", "string"}}}});
	if (route.method == Method::get && route.placement != Placement::here) {
		parameters.push_back(
			{{"name", "consistency"},
			 {"in", "query"},
			 {"description", "in a cluster; local: answered by the node that is asked"},
			 {"schema", {{"type", "string"}, {"enum", {"leader", "local"}}}}});
		parameters.push_back(
			{{"name", "X-Cluster-Min-Index"},
			 {"in", "header"},
			 {"description", "in a cluster; nothing older than this index is answered"},
			 {"schema", {{"type", "integer"}}}});
	}
	return parameters;
}

void add_error(json::object &responses, std::string_view status, std::string_view description)
{
	responses[status] = json::object{{"description", description},
					 {"content", content("application/json", schema_of("#Error"))}};
}

json::object responses_of(const Route &route, json::object &components)
{
	const Documentation &about = route.documentation;
	json::object success{{"description", about.summary}};
	if (about.response_type != "application/json")
		success["content"] = content(about.response_type, json::object{{"type", "string"}});
	// A route can have both: a capture returns parts of its file, and then its totals as JSON.
	const json::value schema = expand_schema(schema_of(about.response), SchemaUse::response, components);
	if (!about.response.empty() && schema != json::value{{"type", "string"}})
		success.emplace("content", json::object()).first->value().as_object()["application/json"] =
			json::object{{"schema", schema}};
	json::object responses;
	responses[std::to_string(about.success)] = std::move(success);
	add_error(responses, "400", "The request is malformed, or a value is not acceptable");
	if (route.path.find('{') != std::string_view::npos) {
		responses["400"].as_object()["content"].as_object()["text/plain; charset=utf-8"] =
			json::object{{"schema", {{"type", "string"}}}};
		add_error(responses, "404", "Nothing has this name or id");
	}
	if (route.access != Access::open)
		add_error(responses, "401", "No credential, or one that is not valid");
	if (route.access == Access::admin || (route.access == Access::user && route.method != Method::get))
		add_error(responses, "403", "The role admin is required");
	if (const std::string_view role = role_beside_admin(route.access); !role.empty())
		add_error(responses, "403", text("The role admin or ", role, " is required"));
	if (route.reads != Reads::no_body)
		add_error(responses, "413", "The body is larger than the limit");
	add_error(responses, "default", "Any other error");
	return responses;
}

// Names the callers that the route admits, for the column of the route reference.
std::string_view caller_of(const Route &route)
{
	switch (route.access) {
	case Access::open:
		return "anybody";
	case Access::user:
		return route.method == Method::get ? "any token" : "admin";
	case Access::token:
		return "any token";
	case Access::clients:
		return "admin or readonly";
	case Access::admin:
		return "admin";
	case Access::view:
		return "admin or cluster.view";
	case Access::local:
		return "local socket";
	}
	return "";
}

json::object operation_of(const Route &route, json::object &components)
{
	const Documentation &about = route.documentation;
	json::object operation{{"operationId", operation_id(route)},
			       {"tags", {about.tag}},
			       {"summary", about.summary},
			       {"x-caller", caller_of(route)},
			       {"responses", responses_of(route, components)}};
	if (json::array parameters = parameters_of(route); !parameters.empty())
		operation["parameters"] = std::move(parameters);
	if (!about.request.empty())
		operation["requestBody"] = {
			{"required", true},
			{"content",
			 content("application/json",
				 expand_schema(schema_of(about.request), SchemaUse::request, components))}};
	if (route.access != Access::open && route.access != Access::local)
		operation["security"] = {{{"bearerAuth", json::array{}}}, {{"sessionCookie", json::array{}}}};
	return operation;
}

} // namespace

std::string openapi(const Routes &routes, const std::vector<Schema> &schemas)
{
	json::object paths, local_paths, components;
	for (const Schema &schema : schemas) {
		const bool is_request =
			std::ranges::any_of(routes, [reference = text('#', schema.name)](const Route &route) {
				return route.documentation.request == reference;
			});
		json::value expanded =
			expand_schema(schema_of(schema.json),
				      is_request ? SchemaUse::request : SchemaUse::response, components);
		components[schema.name] = with_notes(std::move(expanded));
	}
	for (const Route &route : routes) {
		// Client generators read `paths`, and their clients cannot reach the Unix socket.
		json::value &path = (route.access == Access::local ? local_paths : paths)[route.path];
		if (!path.is_object())
			path = json::object();
		path.as_object()[method_key(route.method)] = operation_of(route, components);
	}
	json::array tag_list;
	for (const std::string_view tag : tags)
		tag_list.push_back(json::object{{"name", tag}});
	const json::object document{
		{"openapi", "3.1.0"},
		{"info", {{"title", "Neuwerk HTTP API"}, {"version", "0.1.0"}}},
		{"tags", std::move(tag_list)},
		{"paths", std::move(paths)},
		{"x-unix-socket-paths", std::move(local_paths)},
		{"components",
		 {{"schemas", std::move(components)},
		  {"securitySchemes",
		   {{"bearerAuth", {{"type", "http"}, {"scheme", "bearer"}, {"bearerFormat", "JWT"}}},
		    {"sessionCookie", {{"type", "apiKey"}, {"in", "cookie"}, {"name", "neuwerk_auth"}}}}}}}};
	return json::serialize(document);
}

void add_openapi_route(Routes &routes)
{
	const auto document = std::make_shared<std::string>();
	routes.push_back({.method = Method::get,
			  .path = "/api/v1/openapi.json",
			  .access = Access::open,
			  .reads = Reads::no_body,
			  .documentation = {.tag = "Diagnostics",
					    .summary = "Get the OpenAPI document",
					    .response = R"({"type":"object"})"},
			  .handle = [document](const Call &) { return Response{.body = *document}; },
			  .quick = true});
	std::vector<Schema> schemas = all_schemas();
	for (const Route &route : routes)
		std::ranges::copy(route.documentation.schemas, std::back_inserter(schemas));
	*document = openapi(routes, schemas); // itself included
}

} // namespace neuwerk::api
