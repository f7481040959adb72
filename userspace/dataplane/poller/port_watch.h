// Ports that get more receive queues or another mode while they are served.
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

// Looks at them once a second, in a thread of its own that lives as long as the process. When a port receives
// on more queues than before (`ethtool -L`) or has other flags, the process ends, with a line that says why:
// only a new one may open more sockets. Its supervisor starts it, and flows go on meanwhile.
[[nodiscard]] Result<> watch_ports(std::vector<WatchedPort> ports);

} // namespace neuwerk::dataplane
