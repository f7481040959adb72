// Exports the policy format as one JSON Schema for editors.
#pragma once

#include "client/json.h"

namespace neuwerk::cli {

// Extracts the schema "Policy" from the OpenAPI document, with all schemas that it refers to.
[[nodiscard]] Json policy_schema(const Json &openapi);

} // namespace neuwerk::cli
