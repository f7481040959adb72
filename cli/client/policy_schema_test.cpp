// The schema of the policy language, taken out of the description of the API.
#include "client/policy_schema.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

TEST_CASE("the schema of the policy stands alone, with what it refers to and nothing else")
{
	const auto openapi = Json::parse(R"({"components": {"schemas": {
		"Policy": {"properties": {"a": {"items": [{"$ref": "#/components/schemas/Group"}]}}},
		"Group": {"properties": {"$ref": {"type": "string"}, "b": {"$ref": "#/components/schemas/Policy"}}},
		"Account": {"type": "object"}}}})");
	REQUIRE(openapi);
	const Json schema = policy_schema(*openapi);
	CHECK(schema["$ref"].text() == "#/$defs/Policy");
	CHECK(schema["$defs"].members().size() == 2);
	CHECK(schema["$defs"]["Policy"].compact() ==
	      R"({"properties":{"a":{"items":[{"$ref":"#/$defs/Group"}]}}})");
	CHECK(schema["$defs"]["Group"]["properties"]["b"]["$ref"].text() == "#/$defs/Policy");
}
