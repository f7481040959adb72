// Reads network interfaces over netlink, and adds and removes SNAT addresses.
#pragma once

#include "base/result.h"
#include "controller/host/data_port_state.h"

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// One entry per name, in that order; an interface that does not exist has index 0.
[[nodiscard]] Result<Facts> read_port_states(const std::vector<std::string> &interfaces,
					     bool with_ipv6 = false);

// Returns the Unix time at which the first DHCP lease on these interfaces ends, or 0 if there is none. A DHCP
// client gives the kernel the lease time as the lifetime of the IPv4 address.
[[nodiscard]] std::int64_t read_lease_expiry_s(const std::vector<std::string> &interfaces,
					       std::int64_t now_s);

// Both succeed if there is nothing to do, and fail with forbidden without CAP_NET_ADMIN. The prefix length 0
// means /32 or /128. An IPv6 address is usable at once, without duplicate address detection.
[[nodiscard]] Result<> add_host_address(std::uint32_t interface_index, Address address,
					std::uint8_t length = 0);
[[nodiscard]] Result<> remove_host_address(std::uint32_t interface_index, Address address,
					   std::uint8_t length = 0);

} // namespace neuwerk::daemon
