// Keeps the kernel from forwarding packets past XDP, regardless of net.ipv4.ip_forward. Each IP family gets
// two routing rules, after those of the local table (0) and of VRFs (1000):
//
//   1001: not iif lo lookup local    packets for this host still reach it
//   1002: not iif lo blackhole       drops the rest; the host's own packets come from lo
//
// The rules exist from the first start until `neuwerkd uninstall`. They also apply while neuwerkd is stopped
// or misconfigured, and if forwarding is switched on. neuwerk-closed.service adds them at boot, before the
// network is up.
#pragma once

#include "base/result.h"

namespace neuwerk::daemon {

// Succeeds if the rules exist. Fails with forbidden without CAP_NET_ADMIN. A kernel without policy routing
// relies on ip_forward alone.
[[nodiscard]] Result<> close_forwarding();

// Removes the rules, and returns whether there were any.
[[nodiscard]] Result<bool> open_forwarding();

} // namespace neuwerk::daemon
