// Derives the schemas of the responses that are Protobuf messages.
#pragma once

#include "api/http/routes.h"

namespace neuwerk::api {

// Returns NodeStatus and Flow.
[[nodiscard]] std::vector<Schema> message_schemas();

} // namespace neuwerk::api
