// Divides dataplane.nat.ports between SNAT and the proxy, so that their connections never collide.
#pragma once

#include "abi/config.h"
#include "controller/config/config.h"

#include <algorithm>

namespace neuwerk::daemon {

// With a count of 0, the proxy uses the host's own ports. Otherwise SNAT ends below `first`.
struct ProxyPorts {
	int first = 0, count = 0;
};

[[nodiscard]] inline ProxyPorts proxy_ports_of(const DataplaneConfig &config)
{
	constexpr int proxy_part = 8, host_first = NW_HOST_PORT_FIRST,
		      host_end = host_first + NW_HOST_PORT_COUNT;
	int first = config.nat.first_port, end = config.nat.last_port + 1;
	if (config.snat_mode == NW_SNAT_NONE || first == 0 || (first <= host_first && end >= host_end))
		return {};
	if (first < host_first)
		end = std::min(end, host_first);
	else
		first = std::max(first, host_end);
	const int count = std::min((end - first) / proxy_part, int{NW_HOST_PORT_COUNT});
	return {end - count, count};
}

} // namespace neuwerk::daemon
