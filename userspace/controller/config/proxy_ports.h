// Divides dataplane.nat.ports between the nodes of a pair, and between SNAT and the proxy.
#pragma once

#include "abi/config.h"
#include "controller/config/config.h"

#include <algorithm>

namespace neuwerk::daemon {

// Both are 0 for all ports that the host does not use.
struct NatPorts {
	std::uint16_t first = 0, last = 0;
};

[[nodiscard]] inline NatPorts own_nat_ports(const NatConfig &nat)
{
	if (nat.pair_node == 0)
		return {nat.first_port, nat.last_port};
	const NatPorts all =
		nat.last_port == 0 ? NatPorts{1024, UINT16_MAX} : NatPorts{nat.first_port, nat.last_port};
	const auto usable_below = [](int port) {
		return port - std::clamp<int>(port - NW_HOST_PORT_FIRST, 0, NW_HOST_PORT_COUNT);
	};
	int middle = (usable_below(all.first) + usable_below(all.last + 1)) / 2;
	if (middle >= NW_HOST_PORT_FIRST)
		middle += NW_HOST_PORT_COUNT;
	return nat.pair_node == 1 ? NatPorts{all.first, static_cast<std::uint16_t>(middle - 1)}
				  : NatPorts{static_cast<std::uint16_t>(middle), all.last};
}

// With a count of 0, the proxy uses the host's own ports. Otherwise SNAT ends below `first`.
struct ProxyPorts {
	int first = 0, count = 0;
};

[[nodiscard]] inline ProxyPorts proxy_ports_of(const DataplaneConfig &config)
{
	constexpr int proxy_part = 8, host_first = NW_HOST_PORT_FIRST,
		      host_end = host_first + NW_HOST_PORT_COUNT;
	const NatPorts own = own_nat_ports(config.nat);
	int first = own.first, end = own.last + 1;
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
