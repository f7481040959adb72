// Explains why the local socket does not respond, from the files and the process of neuwerkd.
#pragma once

#include "base/files.h"

#include <string>

namespace neuwerk::cli {

// `is_there` means that the socket exists and refuses connections. neuwerkd writes its pid to neuwerkd.lock,
// by default next to the socket. `processes` is /proc.
[[nodiscard]] Error why_silent(Files &files, const std::string &socket, bool is_there,
			       const std::string &processes = "/proc");

} // namespace neuwerk::cli
