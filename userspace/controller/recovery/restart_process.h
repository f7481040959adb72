// Restarts neuwerkd with exec, which keeps its process id and arguments.
#pragma once

#include "base/result.h"

namespace neuwerk::daemon {

// The parent sees no exit, so no supervisor is needed. Standard input, output and error stay open. All other
// descriptors are closed, which releases locks, listeners and files. The poller keeps running. Returns only
// on failure.
[[nodiscard]] Error restart_process();

} // namespace neuwerk::daemon
