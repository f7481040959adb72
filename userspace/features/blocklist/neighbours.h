// Finds the other addresses of a host on one of this node's links, by its MAC address.
#pragma once

#include "base/netlink/tables.h"

#include <span>

namespace neuwerk::daemon {

// A MAC address with more addresses belongs to a proxy or a container host rather than to one client.
inline constexpr std::size_t neighbour_address_limit_count = 32;

// Returns whether one of the entries, which share an interface, is the gateway of a route.
using HasGateway = std::function<bool(std::span<const netlink::Neighbour>)>;
[[nodiscard]] bool kernel_has_gateway(std::span<const netlink::Neighbour> entries);

// Returns nothing for a router, because its MAC address does not identify one host. The result is sorted.
[[nodiscard]] std::vector<Address> other_addresses(const Address &host,
						   std::span<const netlink::Neighbour> table,
						   const HasGateway &has_gateway);

} // namespace neuwerk::daemon
