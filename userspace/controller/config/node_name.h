// Finds the name under which users know this node.
#pragma once

#include "controller/config/config.h"

#include <climits>
#include <unistd.h>

namespace neuwerk::daemon {

[[nodiscard]] inline std::string own_node_name(const Config &config)
{
	std::array<char, 256> host{};
	(void)gethostname(host.data(), host.size() - 1);
	return config.gossip.node_name.empty() ? host.data() : config.gossip.node_name;
}

} // namespace neuwerk::daemon
