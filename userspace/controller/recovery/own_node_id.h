// The UUID of a node that stands alone: <state>/node_id.
#pragma once

#include "base/files.h"

#include <string>

namespace neuwerk::daemon {

// Drawn at the first start, and anew where a crash left nothing of it or only its beginning: nothing but
// findings and names in lists refer to it. Fails with corrupt for anything else that is no UUID.
[[nodiscard]] Result<std::string> load_or_draw_node_id(Files &files, const std::string &path);

} // namespace neuwerk::daemon
