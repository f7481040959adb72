// Starts a process that outlives neuwerkd.
#pragma once

#include "base/result.h"

#include <sys/types.h>

#include <string>
#include <vector>

namespace neuwerk::daemon {

struct SpawnOptions {
	std::string program = {};   // empty: the first word of the command
	int input = -1;             // becomes the standard input
	std::string directory = {}; // becomes the working directory; empty: that of this process
};

[[nodiscard]] Result<pid_t> spawn(std::vector<std::string> command, const SpawnOptions &options = {});

} // namespace neuwerk::daemon
