// Converts a TOML configuration to the tree that ConfigReader reads. This header is private to the module.
#pragma once

#include "base/yaml/tree.h"

namespace neuwerk::daemon {

// Detects TOML by the first line that is neither blank nor a comment: `[table]` or `key =`.
[[nodiscard]] bool is_toml(std::string_view text);
// Fails with invalid_argument.
[[nodiscard]] Result<yaml::ValuePointer> tree_of_toml(std::string_view text);

} // namespace neuwerk::daemon
