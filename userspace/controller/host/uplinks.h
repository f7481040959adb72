// Assigns the external addresses to the uplinks and to the pools.
#pragma once

#include "controller/host/data_port_state.h"

namespace neuwerk::daemon {

// Returns the addresses that clients outside dataplane.nat.groups get on one uplink, or on any.
[[nodiscard]] std::vector<Address> default_pool(const DataplaneConfig &config, const Facts &facts,
						const DataPortState &uplink);
[[nodiscard]] std::vector<Address> default_pool(const DataplaneConfig &config, const Facts &facts);

// Returns the addresses of an uplink with `snat: auto` that masquerade takes for other next hops than the
// default gateway.
[[nodiscard]] std::vector<Address> further_addresses(const DataplaneConfig &config, const Facts &facts,
						     const DataPortState &uplink);
// As netlink::masquerade_address().
[[nodiscard]] Address masquerade_address(std::span<const PortAddress> addresses, const Address &next_hop);

// Whether the uplink has `snat: none`, while others translate.
[[nodiscard]] bool is_untranslated(const DataplaneConfig &config, const DataPortState &uplink);

// An address that no further uplink has belongs to the first one.
[[nodiscard]] const DataPortState &uplink_of(const Address &external, const DataplaneConfig &config,
					     const Facts &facts);

// Fills the external addresses, the pools and the masks of the ports.
void add_pools(const DataplaneConfig &config, const Facts &facts, dataplane::Settings &settings);

[[nodiscard]] bool is_exempt(const DataplaneConfig &config, const Address &remote);

} // namespace neuwerk::daemon
