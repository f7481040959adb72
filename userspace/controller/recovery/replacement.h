// Replaces several files and directories atomically, even across a crash.
//
//   stage the new files ─► write the plan ─► rename the old files, then the new ones ─► delete the plan
//
// Nothing changes until the plan exists. After that, any process that finds the plan completes it. Each step
// is a rename within one directory, which every filesystem supports.
#pragma once

#include "base/files.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

inline constexpr std::string_view successor_suffix = ".restoring";

struct Replacement {
	std::string aside;                 // the suffix for the old files, which are never deleted
	std::vector<std::string> replaced; // each new file is at the path plus successor_suffix
	std::vector<std::string> dropped;  // renamed without a replacement, if they exist
};

// Rolls back after an error. If the rollback fails too, the error says that the next start completes the
// plan. Fails with conflict if a path is a mount point or its new name is taken.
[[nodiscard]] Result<> replace_together(Files &files, const std::string &plan_path,
					const Replacement &replacement);

// Completes an interrupted replacement, and returns false if there was none. Fails with corrupt if a file is
// missing or the plan is unreadable.
[[nodiscard]] Result<bool> finish_replacement(Files &files, const std::string &plan_path);

// Returns whether the path exists. A dangling symbolic link counts.
[[nodiscard]] bool is_there(const std::string &path);

} // namespace neuwerk::daemon
