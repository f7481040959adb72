// Defines the section `balancer` of config.yaml.
#pragma once

#include "controller/config/balancer_addresses.h"
#include "controller/config/section.h"

namespace neuwerk::daemon {

struct BalancerConfig {
	std::uint16_t probe_port = 0; // 0: no probe listener
	std::vector<Network> probe_sources;
	std::uint32_t drain_delay_s = 15;  // for the balancer to notice a failing probe
	std::uint32_t drain_idle_s = 0;    // 0: an idle TCP connection stays open
	std::uint32_t drain_on_stop_s = 0; // 0: a stop does not drain
};

[[nodiscard]] ConfigKeys balancer_keys(Config &config);

} // namespace neuwerk::daemon
