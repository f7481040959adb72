// Opens the listening sockets of the service plane. They are non-blocking, and a close resets a connection.
#pragma once

#include "abi/proxy.h"
#include "base/fd.h"
#include "base/result.h"

#include <string>
#include <vector>

namespace neuwerk::steering {

// Opens a transparent listener for each address family, and enters it in the pinned map `proxy_listeners`.
// It needs CAP_NET_ADMIN.
[[nodiscard]] Result<std::vector<Fd>> listen_transparently(const std::string &bpffs, nw_listener_slot slot);

// Opens a listener for each address family that accepts connections from one interface.
[[nodiscard]] Result<std::vector<Fd>> listen_on_device(const std::string &interface, std::uint16_t port);

} // namespace neuwerk::steering
