// What the kernel knows of the way to an address: its routes and neighbours. Questions about its tables send
// no packet.
#pragma once

#include "base/result.h"
#include "base/ip.h"

#include <cstdint>
#include <optional>
#include <string>

namespace neuwerk::daemon {

enum class IpFamily : std::uint8_t { ipv4, ipv6 };

// Represents the internet in route lookups. 192.0.2.1 and 3fff:fff::1 are reserved for documentation (RFC
// 5737, RFC 9637), so they rarely have a route of their own.
[[nodiscard]] constexpr Address internet_address(IpFamily family)
{
	return family == IpFamily::ipv4
		       ? ipv4(0xc0000201)
		       : Address(Address::Bytes{0x3f, 0xff, 0x0f, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
}

struct Route {
	std::string interface; // that packets leave by
	std::uint32_t index;   // of that interface
	Address gateway;       // unspecified: the destination itself is the neighbour

	bool operator==(const Route &) const = default;
};

enum class NeighbourState {
	unknown,   // nobody has asked for it lately
	resolving, // asked, not answered yet
	usable,    // stale counts: the kernel asks again when it matters
	failed,    // asked in vain
};

class Routes {
public:
	virtual ~Routes() = default;

	// nullopt: nowhere, or to this host itself.
	[[nodiscard]] virtual Result<std::optional<Route>> to(Address destination) = 0;

	// The gateway of the first route on this interface that leads further than the networks it is
	// connected to; 0: several share the way. nullopt: there is no such route. `with_default`: the
	// default route counts.
	[[nodiscard]] virtual Result<std::optional<Address>>
	gateway_on(std::uint32_t interface_index, bool with_default, IpFamily family) = 0;

	[[nodiscard]] virtual Result<NeighbourState> neighbour(std::uint32_t interface_index,
							       Address address) = 0;

	// Has the kernel resolve a neighbour that it does not know, and keep it so; in the words of the
	// poller (dataplane/poller/neighbour_helper.cpp), so that neither takes back what the other wants.
	virtual void keep_resolved(std::uint32_t interface_index, Address address) = 0;
};

// Of this network namespace.
[[nodiscard]] Routes &kernel_routes();

} // namespace neuwerk::daemon
