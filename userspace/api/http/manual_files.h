// Serves the static site of the manual from the directory in which it is installed.
#pragma once

#include "api/http/routes.h"

namespace neuwerk::api {

[[nodiscard]] bool is_manual_path(std::string_view path);

// Returns share/neuwerk/manual under the prefix of the running program.
[[nodiscard]] std::string installed_manual_directory();

// Reads the file, so it must not run on the I/O thread. `path` must satisfy is_manual_path().
[[nodiscard]] Response manual_response(const std::string &directory, std::string_view path);

} // namespace neuwerk::api
