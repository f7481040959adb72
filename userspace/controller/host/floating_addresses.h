// Separates the external addresses that neuwerkd keeps on the outside port from those that keepalived moves.
#pragma once

#include "controller/config/config.h"

namespace neuwerk::daemon {

inline constexpr const char *keepalived_config_path = "/etc/keepalived/keepalived.conf";

[[nodiscard]] bool admits_vrrp(const DataplaneConfig &config);
// Returns the virtual addresses in the text of a keepalived.conf. It follows no `include`.
[[nodiscard]] std::vector<Address> virtual_addresses_in(const std::string &keepalived_config);
[[nodiscard]] std::vector<Address> permanent_external_addresses(const DataplaneConfig &config);

} // namespace neuwerk::daemon
