// Finds the programs that neuwerkd starts, and detects updates of them and of their libraries.
#pragma once

#include "base/helper/requests.h"

#include <string>

namespace neuwerk::daemon {

// Returns `configured`, or the program `name` in the directory of neuwerkd.
[[nodiscard]] std::string program_path(const std::string &configured, const char *name);

// Changes when the file is replaced or written. It is empty if the file does not exist.
[[nodiscard]] std::string file_identity(const std::string &path);

// Changes when a shared library that the program would load is replaced. It takes some milliseconds.
[[nodiscard]] std::string libraries_identity(const std::string &program);

// The same two for the poller or the proxy at `path`, which may be in a directory that only root can search.
[[nodiscard]] std::string binary_identity(helper::Program program, const std::string &path);
[[nodiscard]] std::string libraries_identity(helper::Program program, const std::string &path);

} // namespace neuwerk::daemon
