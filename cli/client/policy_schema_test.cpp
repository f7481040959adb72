// Tests the extraction of the policy schema from the OpenAPI document.
#include "client/policy_schema.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

TEST_CASE("the policy schema is self-contained and has only the schemas that it refers to")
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
