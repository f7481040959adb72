// Restarts neuwerkd and its helper with exec, which keeps their process ids and arguments.
#pragma once

#include "base/fd.h"
#include "base/result.h"

#include <optional>

namespace neuwerk::daemon {

// The parent sees no exit, so no supervisor is needed. Standard input, output and error stay open, and so
// does the socket between the two processes. All other descriptors are closed, which releases locks,
// listeners and files. The poller keeps running. Both return only on failure.
[[nodiscard]] Error restart_process();
[[nodiscard]] Error restart_helper(int socket);

struct Restarted {
	Fd socket;
	bool is_helper = false;
};
// Returns nothing at an ordinary start. Call it once, while the process has one thread.
[[nodiscard]] std::optional<Restarted> take_restart_state();

} // namespace neuwerk::daemon
