// Turns the schemas that routes declare into the standard JSON Schema of the OpenAPI document.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

namespace neuwerk::api {

enum class SchemaUse { request, response };

// Returns the schema with these rules applied to every object in it that has `properties`:
// 1. In a response, every property is required unless the object's list `optional` names it.
// 2. An object with a `title` moves into `components` under that name, and a reference takes its place. If
//    two different objects have one title, the component becomes null, which a test finds.
// An object that refuses unknown keys is a part of the policy language, and stays as it is.
[[nodiscard]] boost::json::value expand_schema(boost::json::value schema, SchemaUse use,
					       boost::json::object &components);

} // namespace neuwerk::api
