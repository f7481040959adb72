// The policy language as one JSON Schema, for editors.
#pragma once

#include "client/json.h"

namespace neuwerk::cli {

// From the appliance's description of its API: its schema "Policy" and all to which that refers.
[[nodiscard]] Json policy_schema(const Json &openapi);

} // namespace neuwerk::cli
