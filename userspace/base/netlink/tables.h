// Builds requests for the kernel's links, addresses, routes and neighbours, and parses their entries.
#pragma once

#include "base/netlink/netlink.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <chrono>
#include <span>
#include <vector>

namespace neuwerk::netlink {

using Mac = std::array<std::uint8_t, 6>;

[[nodiscard]] Request link_request(std::uint16_t type, const std::string &name);

struct InterfaceAddress {
	Address address;
	std::uint8_t prefix_length;
	bool is_global;
	std::optional<std::uint32_t> lifetime_s; // remaining; nothing for a permanent address
	Address peer = {};                       // of a point-to-point address; otherwise `address`
};
// An interface that does not exist has no addresses.
[[nodiscard]] Result<std::vector<InterfaceAddress>> list_addresses(std::uint32_t ifindex,
								   std::uint8_t family);

// Returns the source address that masquerade takes for a packet to this next hop: the first global one whose
// network contains the next hop, or else the first global one. It is unspecified if there is none.
[[nodiscard]] Address masquerade_address(std::span<const InterfaceAddress> addresses,
					 const Address &next_hop);

struct NextHop {
	std::uint32_t ifindex = 0; // 0: the route has several next hops, or names only a nexthop object
	Address gateway;           // unspecified: the destination is on the link

	// Returns the address by which masquerade chooses its source.
	[[nodiscard]] Address ipv4_neighbour(const Address &destination) const
	{
		return gateway.is_ipv4() && !gateway.is_unspecified() ? gateway : destination;
	}
	bool operator==(const NextHop &) const = default;
};
[[nodiscard]] Request route_lookup(const Address &destination, unsigned flags = 0);
// Returns 0 if no interface has this name.
[[nodiscard]] std::uint32_t ifindex_of(const std::string &name);
// Returns the interface that the kernel would send to, or 0 without a unicast route.
[[nodiscard]] std::uint32_t routed_ifindex(const Address &destination);
// Lists the routes through one interface, with RT_TABLE_UNSPEC of all tables. Use it with dump_matching().
[[nodiscard]] Request route_dump(std::uint32_t ifindex, std::uint8_t family,
				 std::uint8_t table = RT_TABLE_MAIN);
// Returns nothing unless the route is unicast. An IPv4 route may have an IPv6 gateway (RFC 8950).
[[nodiscard]] std::optional<NextHop> next_hop_of(const Message &route);
[[nodiscard]] std::vector<NextHop> multipath_of(const Message &route);

struct Neighbour {
	std::uint32_t ifindex = 0;
	Address address;
	std::optional<Mac> mac;
	std::uint16_t state = NUD_NONE;
	bool is_router = false;  // as its IPv6 neighbour advertisements say
	bool is_managed = false; // The kernel keeps it resolved.
	std::optional<std::chrono::milliseconds> confirmed_ago;

	[[nodiscard]] bool is_fixed() const
	{
		return state & (NUD_PERMANENT | NUD_NOARP);
	}
	[[nodiscard]] bool is_usable() const
	{
		return is_fixed() || state & (NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE);
	}
};
[[nodiscard]] Neighbour neighbour_of(const Message &message);

// Reads and changes one entry of the ARP or IPv6 neighbour table. A refused change is not reported.
struct NeighbourEntry {
	Socket &socket;
	std::uint32_t ifindex;
	Address address;

	[[nodiscard]] std::optional<Neighbour> read() const;
	void set_state(std::uint16_t state) const;
	// Has the kernel keep the entry resolved. `flags` combines NLM_F_CREATE, NLM_F_EXCL and
	// NLM_F_REPLACE.
	void manage(std::uint16_t flags) const;
	// Creates the entry and has the kernel solicit it once. Returns false if it exists or is refused.
	[[nodiscard]] bool create_and_solicit() const;
	void remove() const;
};

// Lists both neighbour tables. The kernel's gc_thresh3 bounds their dynamic entries.
[[nodiscard]] Result<std::vector<Neighbour>> list_neighbours();

} // namespace neuwerk::netlink
