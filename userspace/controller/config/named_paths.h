// Finds the files that a configuration names.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace neuwerk::daemon {

// Returns the absolute paths and the relative policy.file, but not the takeover command, which only root
// needs. The result is empty for a file that does not parse.
[[nodiscard]] std::set<std::string> paths_named_in(std::string_view config_file);

} // namespace neuwerk::daemon
