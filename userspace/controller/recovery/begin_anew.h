// neuwerkd in its own place: the same process with the same arguments, and nothing of what it had in memory.
#pragma once

#include "base/result.h"

namespace neuwerk::daemon {

// Whoever started this process sees no end of it, and needs to be no supervisor. Standard input, output and
// errors stay; every other descriptor is closed, and with them locks, listeners and files. The poller runs
// on. Returns only when it fails.
[[nodiscard]] Error begin_anew();

} // namespace neuwerk::daemon
