// Level and format of the log while a process runs.
#pragma once

#include "base/log.h"

#include <optional>

namespace neuwerk::log {

// Instead of the one that the log was opened with; nullopt: that one again. Safe from every thread.
void use_level(std::optional<Level> level);

// "plain" or "json"; empty: what the environment says. Safe from every thread.
void use_format(std::string_view format);

// Whether a line of this level is written: asked before a busy thread makes one.
[[nodiscard]] bool is_written(Level level);

} // namespace neuwerk::log
