// Detects ports whose receive queues or mode change while the poller serves them.
#pragma once

#include "abi/config.h"
#include "base/result.h"

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::dataplane {

struct WatchedPort {
	std::string interface;
	std::uint32_t queue_count; // that have a socket
	std::uint8_t flags;        // of `entry`, when the sockets were bound
	const nw_port *entry;
};

// Checks the ports once a second on a background thread, until the process exits. If a port gains receive
// queues (`ethtool -L`) or its flags change, the process logs the reason and exits, because only a new
// process may open sockets. The supervisor restarts it, and established flows continue meanwhile.
[[nodiscard]] Result<> watch_ports(std::vector<WatchedPort> ports);

} // namespace neuwerk::dataplane
