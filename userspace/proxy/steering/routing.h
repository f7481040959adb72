// Makes the kernel deliver TCP and ICMP from the inside ports locally, whatever their destination.
//
//   ip rule   priority 1000 iif PORT ipproto tcp lookup 20055, and the same for ICMP
//   ip route  local default dev lo table 20055
//
// The rules precede those of controller/host/forwarding.h. Without `ipproto`, the host would answer ARP
// requests for every address.
#pragma once

#include "base/result.h"

#include <span>
#include <string>

namespace neuwerk::steering {

// Adds what is missing, and removes the rules of other interfaces. No interfaces: removes the routes too.
[[nodiscard]] Result<> route_locally(std::span<const std::string> interfaces);

} // namespace neuwerk::steering
