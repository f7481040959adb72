// Defines the kernel's state of the data ports, and derives the dataplane settings and the policy's compile
// context from it. It does no I/O.
#pragma once

#include "controller/config/config.h"
#include "dataplane/corridor.h"
#include "policy/policy.h"

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::daemon {

struct PortAddress {
	Address address;
	std::uint8_t length; // of the connected network
	bool global;         // not link-local, not host-local
	Address peer = {};   // of a point-to-point address

	[[nodiscard]] Network network() const
	{
		return Network::around(address, length);
	}
	bool operator==(const PortAddress &) const = default;
};

struct DataPortState {
	std::string interface;
	std::uint32_t index; // ifindex; 0: no such interface
	std::uint32_t mtu;   // bytes, layer 3
	bool up;
	bool has_xdp;                       // some XDP program or our tc program is attached
	std::vector<PortAddress> addresses; // in the kernel's order: the first is the primary one
	bool has_carrier = true;            // the link has a carrier
	std::array<std::uint8_t, 6> mac = {};
	Address gateway; // of the route to the internet on this port; unspecified: none
	// The last addresses of a port that has lost all of them; see remember_networks().
	std::vector<PortAddress> former_addresses = {};
	// The same two lists for IPv6, if it is forwarded.
	std::vector<PortAddress> ipv6_addresses = {}, former_ipv6_addresses = {};
	// The rest is read only for a port without a global IPv4 address.
	bool is_unnumbered = false;  // an IPv4 route uses it with an IPv6 gateway (RFC 8950)
	bool has_ipv6_route = false; // through a gateway
	Address ipv6_gateway = {};   // of the IPv6 default route on this port; unspecified: none
	bool has_neighbours = true;  // A layer-3 port has none.

	bool operator==(const DataPortState &) const = default;
};

// One entry per configured port, in that order.
using Facts = std::vector<DataPortState>;

// Fails with resource_exhausted when the ports carry more addresses than the maps hold.
[[nodiscard]] Result<dataplane::Settings> settings_of(const DataplaneConfig &config, const Facts &facts);

// A port keeps its former networks while it has no address, for example during a lease renewal or a driver
// reload. Internal addresses would otherwise count as the internet meanwhile.
void remember_networks(Facts &now, const Facts &before);

// The configured internal networks; for a family without any, the networks that the inside ports are
// connected to.
[[nodiscard]] policy::Surroundings compile_context_of(const Config &config, const Facts &facts);

// The port that outside_port(config) names.
[[nodiscard]] const DataPortState &outside_port_state(const DataplaneConfig &config, const Facts &facts);

// nullptr: no data port has this ifindex.
[[nodiscard]] const DataPortState *port_of(const Facts &facts, std::uint32_t index);

// Returns whether the ifindex belongs to an outside or one-arm data port.
[[nodiscard]] bool may_leave_by(const DataplaneConfig &config, const Facts &facts, std::uint32_t index);

// Whether the port carries IPv6 and no IPv4. A port that has lost its IPv4 network is not IPv6-only.
[[nodiscard]] bool is_ipv6_only(const DataplaneConfig &config, const DataPortState &port);

// Whether an inside port has a global IPv6 address or is IPv6-only.
[[nodiscard]] bool has_ipv6_clients(const DataplaneConfig &config, const Facts &facts);

// Whether all ports of this side, one-arm ports included, are IPv6-only.
[[nodiscard]] bool is_ipv6_only(const DataplaneConfig &config, const Facts &facts, nw_side side);

// Returns why the link carries no packets, such as "interface in0 is down", or "" if it works.
[[nodiscard]] std::string link_fault(const DataPortState &port);

// The same with the lack of an address, for the port at this position.
[[nodiscard]] std::string port_fault(const DataplaneConfig &config, const Facts &facts, std::size_t place);

// Whether this is an outside port, and another uplink has no fault.
[[nodiscard]] bool is_redundant_uplink(const DataplaneConfig &config, const Facts &facts, std::size_t port);

// Describes for an operator what the dataplane lacks. Returns "" if it lacks nothing.
[[nodiscard]] std::string missing_of(const DataplaneConfig &config, const Facts &facts);

// "none", "auto 203.0.113.9", "auto (no address yet)", "static 203.0.113.9"
[[nodiscard]] std::string describe_snat(const DataplaneConfig &config, const Facts &facts);

} // namespace neuwerk::daemon
