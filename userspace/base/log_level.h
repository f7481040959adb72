// Changes the level and the format of the log at run time.
#pragma once

#include "base/log.h"

#include <optional>

namespace neuwerk::log {

// Overrides the initial log level. nullopt restores it. Thread-safe.
void use_level(std::optional<Level> level);

// Takes "plain" or "json". With an empty format, the environment decides. Thread-safe.
void use_format(std::string_view format);

// Returns whether this level is logged, so that a busy thread can skip formatting a line.
[[nodiscard]] bool is_written(Level level);

} // namespace neuwerk::log
