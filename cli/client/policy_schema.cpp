// Rewrites the references of OpenAPI schemas for a standalone JSON Schema.
#include "client/policy_schema.h"

#include "base/text.h"

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cli {

namespace {

constexpr std::string_view before = "#/components/schemas/", now = "#/$defs/";

// Returns the schema with rewritten references, and adds the referenced names to `found`.
Json moved(const Json &schema, std::vector<std::string> &found)
{
	if (schema.is_array()) {
		Json::Array items;
		for (const Json &item : schema.items())
			items.push_back(moved(item, found));
		return items;
	}
	if (!schema.is_object())
		return schema;
	Json out = Json::object();
	for (const auto &[key, value] : schema.members()) {
		const std::string reference = key == "$ref" ? value.text() : "";
		if (reference.starts_with(before)) {
			found.push_back(reference.substr(before.size()));
			out.set(key, text(now, found.back()));
		} else {
			out.set(key, moved(value, found));
		}
	}
	if (schema["additionalProperties"].compact() ==
	    "false") // A key that starts with x- is an annotation.
		out.set("patternProperties", Json::object({{"^x-", Json::object()}}));
	return out;
}

} // namespace

Json policy_schema(const Json &openapi)
{
	const Json &schemas = openapi["components"]["schemas"];
	Json definitions = Json::object();
	std::set<std::string> done;
	for (std::vector<std::string> left = {"Policy"}; !left.empty();) {
		const std::string name = left.back();
		left.pop_back();
		if (done.insert(name).second)
			definitions.set(name, moved(schemas[name], left));
	}
	return Json::object({{"$schema", "https://json-schema.org/draft/2020-12/schema"},
			     {"title", "Policy of Neuwerk"},
			     {"$ref", text(now, "Policy")},
			     {"$defs", std::move(definitions)}});
}

} // namespace neuwerk::cli
