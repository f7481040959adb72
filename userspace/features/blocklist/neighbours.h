// Finds the other addresses of a host on one of this node's links, by its MAC address.
//
// A MAC address can also stand for many hosts. An address counts as the host's own only if all of this holds:
//
// 1. No address with that MAC address is the gateway of a route, has the IPv6 router flag, or is exempt.
// 2. The MAC address has at most host_address_limit_count addresses.
// 3. An IPv4 address answers an ARP probe (RFC 5227), which proxy ARP does not. The same holds for the
// blocked
//    address.
#pragma once

#include "base/netlink/tables.h"

#include <set>
#include <span>

namespace neuwerk::daemon {

// A MAC address with more addresses belongs to a proxy or a container host rather than to one client.
inline constexpr std::size_t host_address_limit_count = 32;

struct LinkAccess {
	std::function<Result<std::vector<netlink::Neighbour>>()> neighbours;
	std::function<std::string(std::uint32_t ifindex)> name_of;
	// The entries of the next two share an interface and a MAC address.
	std::function<bool(std::span<const netlink::Neighbour>)> has_gateway;
	// Returns the IPv4 addresses that the neighbour claims as its own.
	std::function<std::set<Address>(std::span<const netlink::Neighbour>)> probe;
	// Has the kernel resolve an address if it is on a link.
	std::function<void(const Address &)> solicit;
};
[[nodiscard]] LinkAccess kernel_links();
void solicit_neighbour(std::uint32_t ifindex,
		       const Address &address); // It needs CAP_NET_ADMIN, or the helper.

struct LinkHost {
	std::string interface;
	netlink::Mac mac{};
	bool is_confirmed = false;        // The blocked address is its own.
	std::set<Address> others = {};    // its other addresses, also those that the kernel has forgotten
	std::set<Address> uncertain = {}; // They have its MAC address, but may belong to other hosts.
	bool is_router = false;

	bool operator==(const LinkHost &) const = default;
};

[[nodiscard]] bool is_resolved(const netlink::Neighbour &entry);

// Returns the host that has the address now, without its other addresses.
[[nodiscard]] std::optional<LinkHost>
host_at(const Address &address, std::span<const netlink::Neighbour> table, const LinkAccess &links);

// Adds the new addresses of the host at `blocked`, and removes those that another host has taken.
void update_host(LinkHost &host, const Address &blocked, std::span<const netlink::Neighbour> table,
		 const LinkAccess &links, const std::function<bool(const Address &)> &is_exempt);

} // namespace neuwerk::daemon
