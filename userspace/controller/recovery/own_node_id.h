// Keeps the UUID of a standalone node in <state>/node_id.
#pragma once

#include "base/files.h"

#include <string>

namespace neuwerk::daemon {

// Generates the id at the first start, and again if a crash left the file empty or truncated. That is safe,
// because only findings and display names refer to it. Fails with corrupt for other invalid content.
[[nodiscard]] Result<std::string> load_or_generate_node_id(Files &files, const std::string &path);

} // namespace neuwerk::daemon
