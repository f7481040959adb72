// Listens for the VRRP advertisements of the other node, independently of keepalived.
#pragma once

#include "base/fd.h"
#include "base/ip.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

// Takes an IPv4 packet. A master that resigns does not count. With `unicast_peer`, the source address is
// checked in the place of the TTL, because a router may have forwarded the packet.
[[nodiscard]] bool is_master_advertisement(std::string_view packet, std::uint32_t router_id,
					   const std::optional<Address> &unicast_peer = {});

class VrrpListener {
public:
	// Returns the senders of the advertisements that have arrived on these interfaces since the last
	// call.
	[[nodiscard]] std::set<Address> poll(const std::vector<std::uint32_t> &interface_indexes,
					     std::uint32_t router_id,
					     const std::optional<Address> &unicast_peer);

private:
	std::map<std::uint32_t, Fd> sockets_; // by ifindex
};

} // namespace neuwerk::daemon
