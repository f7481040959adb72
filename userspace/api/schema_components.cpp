// Derives the required properties of responses, and collects the schemas that have a title.
#include "api/schema_components.h"

#include <boost/json/array.hpp>

#include <algorithm>
#include <string>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

void require_properties(json::object &schema)
{
	const json::value optional = schema["optional"];
	schema.erase("optional");
	json::array required;
	for (const auto &property : schema.at("properties").as_object())
		if (!optional.is_array() || std::ranges::count(optional.get_array(), property.key()) == 0)
			required.emplace_back(property.key());
	schema.emplace("required", std::move(required));
}

json::value move_to_components(json::object schema, json::object &components)
{
	const std::string name(schema.at("title").as_string());
	schema.erase("title");
	json::value &component = components.emplace(name, schema).first->value();
	if (component != schema)
		component = nullptr;
	return {{"$ref", "#/components/schemas/" + name}};
}

} // namespace

json::value expand_schema(json::value schema, SchemaUse use, json::object &components)
{
	if (json::array *alternatives = schema.if_array())
		for (json::value &each : *alternatives)
			each = expand_schema(each, use, components);
	json::object *object = schema.if_object();
	const json::value *others = object ? object->if_contains("additionalProperties") : nullptr;
	if (!object || (others && *others == false))
		return schema;
	for (const char *key : {"items", "anyOf"})
		if (json::value *inner = object->if_contains(key))
			*inner = expand_schema(*inner, use, components);
	if (!object->contains("properties"))
		return schema;
	for (auto &property : object->at("properties").as_object())
		property.value() = expand_schema(property.value(), use, components);
	if (use == SchemaUse::response)
		require_properties(*object);
	return object->contains("title") ? move_to_components(*object, components) : schema;
}

} // namespace neuwerk::api
