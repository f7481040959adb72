// Declares the parts of the OpenAPI document that have their own source files.
#pragma once

#include "api/http/routes.h"

#include <string_view>

namespace neuwerk::api {

// Both return the members of an OpenAPI Parameter Object except `name` and `in`, as JSON without braces. A
// name means the same on every route. An unknown name is described as a string.
[[nodiscard]] std::string_view parameter_of_query(std::string_view name);
[[nodiscard]] std::string_view parameter_of_path(std::string_view name);

} // namespace neuwerk::api
