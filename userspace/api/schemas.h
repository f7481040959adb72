// The parts of the OpenAPI document that stand in files of their own.
#pragma once

#include "api/http/routes.h"

#include <string_view>

namespace neuwerk::api {

// What is said of the values of parameters; a name means the same on every route. Members of a Parameter
// Object beside its name and place, as JSON without braces. A name that is not known here is a text.
[[nodiscard]] std::string_view parameter_of_query(std::string_view name);
[[nodiscard]] std::string_view parameter_of_path(std::string_view name);

} // namespace neuwerk::api
