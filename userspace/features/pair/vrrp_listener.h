// Listens for the VRRP advertisements of the other node, independently of keepalived.
#pragma once

#include "base/fd.h"

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

// Takes an IPv4 packet. A master that resigns does not count.
[[nodiscard]] bool is_master_advertisement(std::string_view packet, std::uint32_t router_id);

class VrrpListener {
public:
	// Returns true if an advertisement has arrived on one of these interfaces since the last call.
	[[nodiscard]] bool poll(const std::vector<std::uint32_t> &interface_indexes, std::uint32_t router_id);

private:
	std::map<std::uint32_t, Fd> sockets_; // by ifindex
};

} // namespace neuwerk::daemon
