// Keeps the kernel from forwarding anything past XDP, whatever net.ipv4.ip_forward says.
//
// Two routing rules for each version of IP, behind those of the local table (0) and of VRFs (1000):
//   1001: not iif lo lookup local      what came in for this host still reaches it
//   1002: not iif lo blackhole         the rest ends here; what the host sends itself comes from lo
// They stand from the first start until `neuwerkd uninstall`: while neuwerkd is stopped, while its
// configuration is wrong, and when somebody switches forwarding on. neuwerk-closed.service sets them at boot,
// before the network is up.
#pragma once

#include "base/result.h"

namespace neuwerk::daemon {

// There already: fine. Fails with forbidden without CAP_NET_ADMIN; a kernel without policy routing has
// ip_forward alone.
[[nodiscard]] Result<> close_forwarding();

// Whether there was a rule of ours.
[[nodiscard]] Result<bool> open_forwarding();

} // namespace neuwerk::daemon
