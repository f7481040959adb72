// Provides an in-memory routing table and neighbours for tests.
#pragma once

#include "controller/host/routes.h"

#include <map>
#include <optional>
#include <set>

namespace neuwerk::daemon {

// Matches two_ports() of fake_test_parts.h: 10.0.0.0/24 is on in0, and the rest is via 203.0.113.9 on out0.
class FakeRoutes final : public Routes {
public:
	static constexpr Address gateway_address = ipv4(0xcb007109);

	std::optional<Route> to_inside = Route{"in0", 2, {}};
	std::optional<Route> elsewhere = Route{"out0", 3, gateway_address};
	std::optional<std::pair<Network, Route>> connected; // a further IPv4 network
	std::map<std::uint32_t, Address> gateways;          // by ifindex, for non-default routes
	std::map<std::uint32_t, Address> defaults;          // the same for default routes, preferred or not
	NeighbourState gateway = NeighbourState::usable;
	std::optional<Route> elsewhere_ipv6;
	NeighbourState ipv6_gateway = NeighbourState::usable;
	std::set<Address> kept; // the arguments of keep_resolved()

	Result<std::optional<Route>> to(Address destination) override
	{
		if (!destination.is_ipv4())
			return elsewhere_ipv6;
		if (connected && connected->first.contains(destination))
			return connected->second;
		return destination.to_ipv4() >> 8 == 0x0a0000 ? to_inside : elsewhere;
	}
	Result<std::optional<Address>> gateway_on(std::uint32_t interface_index, bool with_default,
						  IpFamily family) override
	{
		if (family == IpFamily::ipv6)
			return std::nullopt;
		if (const auto entry = gateways.find(interface_index); entry != gateways.end())
			return entry->second;
		if (const auto entry = defaults.find(interface_index);
		    with_default && entry != defaults.end())
			return entry->second;
		return std::nullopt;
	}
	Result<NeighbourState> neighbour(std::uint32_t, Address address) override
	{
		return address.is_ipv4() ? gateway : ipv6_gateway;
	}
	void keep_resolved(std::uint32_t, Address address) override
	{
		kept.insert(address);
	}
};

} // namespace neuwerk::daemon
