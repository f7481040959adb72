// Makes up clients in the connected inside networks, for whom the checks ask about routes. No packet is sent.
#pragma once

#include "controller/host/data_port_state.h"
#include "controller/host/routes.h"

namespace neuwerk::daemon {

// Returns an address in a public network, for lookups that must reach the default route.
[[nodiscard]] constexpr Address public_address(IpFamily family)
{
	return family == IpFamily::ipv4
		       ? ipv4(0xc6290004) // a.root-servers.net
		       : Address(Address::Bytes{0x20, 1, 5, 3, 0xba, 0x3e, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0x30});
}

// Returns the first packets of HTTPS connections to public_address(), from up to two clients on this port.
// They are in different halves of its network, so that a rule for one client does not decide a check.
[[nodiscard]] std::vector<routing::Packet> sample_clients(const DataPortState &port, IpFamily family);
// The same for all ports that have clients.
[[nodiscard]] std::vector<routing::Packet> sample_clients(const DataplaneConfig &config, const Facts &facts,
							  IpFamily family);

} // namespace neuwerk::daemon
