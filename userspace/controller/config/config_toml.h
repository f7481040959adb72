// A configuration in TOML as the tree that the reader knows. Inside this room only.
#pragma once

#include "base/yaml/tree.h"

namespace neuwerk::daemon {

// By its first line that is neither blank nor a comment: `[table]`, or `key =`.
[[nodiscard]] bool is_toml(std::string_view text);
// Fails with invalid_argument.
[[nodiscard]] Result<yaml::ValuePointer> tree_of_toml(std::string_view text);

} // namespace neuwerk::daemon
