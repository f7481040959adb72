// Several files and directories take their places together: all of them or none, whenever the machine stops.
//
//   each successor lies ready beside its place ─► the plan is written ─► the old ones aside, the new ones in
//   ─► the plan goes
//
// Before the plan is there, everything is as it was. From then on it is carried out, by whoever finds it. No
// step is more than a rename within a directory, which every filesystem can do.
#pragma once

#include "base/files.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

inline constexpr std::string_view successor_suffix = ".restoring";

struct Replacement {
	std::string aside;                 // what is there is renamed to its path and this; never deleted
	std::vector<std::string> replaced; // their successors lie at the path and successor_suffix
	std::vector<std::string> dropped;  // set aside without a successor, where they are there
};

// After an error everything is as it was; where even that fails, `what` says that the next start carries the
// plan out. Fails with conflict for what cannot be renamed: a mount point, or a name that is taken.
[[nodiscard]] Result<> replace_together(Files &files, const std::string &plan_path,
					const Replacement &replacement);

// What a crash cut off is carried out; false: nothing was. Fails with corrupt when a part is missing or the
// plan does not read.
[[nodiscard]] Result<bool> finish_replacement(Files &files, const std::string &plan_path);

// There, be it a link that leads nowhere.
[[nodiscard]] bool is_there(const std::string &path);

} // namespace neuwerk::daemon
