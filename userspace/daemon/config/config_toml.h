// A configuration in TOML as the tree that the reader knows. Inside this room only.
#pragma once

#include "daemon/config/config_reader.h"

#include <yaml-cpp/yaml.h>

namespace neuwerk::daemon {

// By its first line that is neither blank nor a comment: `[table]`, or `key =`.
[[nodiscard]] bool is_toml(std::string_view text);
// `lines` gets the line of every key, by its path. Fails with invalid_argument.
[[nodiscard]] Result<YAML::Node> tree_of_toml(std::string_view text, ConfigReader::Written &lines);

} // namespace neuwerk::daemon
