// Keeps the kernel from forwarding packets past XDP, regardless of net.ipv4.ip_forward, by two means:
//
//   1. The routing rules of dataplane/routing/own_rules.h. They move ahead of the rules of other programs.
//   2. An IPsec policy that blocks the direction `fwd`. No routing rule can bypass it, so it covers the time
//      until the rules have moved, and the time in which neuwerkd does not run.
//
// Both exist from the first start until `neuwerkd uninstall`. neuwerk-closed.service adds them at boot,
// before the network is up.
#pragma once

#include "base/result.h"

namespace neuwerk::daemon {

// Adds, moves and removes the routing rules as needed. Fails with forbidden without CAP_NET_ADMIN. A kernel
// without policy routing relies on the other means. Safe from every thread.
[[nodiscard]] Result<> repair_routing_rules();

// Also adds the IPsec policy, if the kernel supports it.
[[nodiscard]] Result<> close_forwarding();

// Removes both, and returns whether there was a rule.
[[nodiscard]] Result<bool> open_forwarding();

} // namespace neuwerk::daemon
