// Queries the kernel's routes and neighbours. A lookup sends no packet.
#pragma once

#include "base/result.h"
#include "base/ip.h"
#include "dataplane/routing/rule_set.h"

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
	std::string interface; // the egress interface
	std::uint32_t index;   // of that interface
	Address gateway;       // unspecified: the destination itself is the neighbour

	bool operator==(const Route &) const = default;
};

struct ForwardedRoute {
	std::optional<Route> route;
	bool is_refused = false; // A route or a rule drops the packet.
	std::string rule = {};   // the deciding one, if this host's own packets meet other rules
};

enum class NeighbourState {
	unknown,   // no recent request
	resolving, // a request is pending
	usable,    // includes stale entries, which the kernel probes on use
	failed,    // the requests got no answer
};

class Routes {
public:
	virtual ~Routes() = default;

	// Returns nullopt if the destination is unreachable or local.
	[[nodiscard]] virtual Result<std::optional<Route>> to(Address destination) = 0;

	// The same for a packet that Neuwerk forwards, by the routing rules.
	[[nodiscard]] virtual Result<ForwardedRoute> forward(const routing::Packet &packet)
	{
		return to(packet.destination).transform([](std::optional<Route> route) {
			return ForwardedRoute{std::move(route)};
		});
	}

	// Returns the gateway of the first route on this interface that leads beyond its connected networks,
	// or nullopt. It is unspecified for a multipath route. `with_default` includes the default route.
	[[nodiscard]] virtual Result<std::optional<Address>>
	gateway_on(std::uint32_t interface_index, bool with_default, IpFamily family) = 0;

	// Whether any routing table has a route through a gateway on this interface.
	[[nodiscard]] virtual bool has_gateway_in_any_table(std::uint32_t /*interface_index*/,
							    IpFamily /*family*/)
	{
		return false;
	}

	[[nodiscard]] virtual Result<NeighbourState> neighbour(std::uint32_t interface_index,
							       Address address) = 0;

	// Makes the kernel resolve an unknown neighbour and keep it resolved. It sends the same request as
	// the poller (dataplane/poller/neighbour_helper.cpp), so that neither undoes the other's.
	virtual void keep_resolved(std::uint32_t interface_index, Address address) = 0;
};

// Returns the routes of this network namespace.
[[nodiscard]] Routes &kernel_routes();

} // namespace neuwerk::daemon
