// Derives the proxy's command line and settings from the configuration and the host.
#pragma once

#include "controller/supervision/poller_process.h"
#include "controller/host/data_port_state.h"
#include "neuwerk/v1/proxy.pb.h"
#include "proxy/steering/steering.h"

namespace neuwerk::daemon {

struct ProxyLaunch {
	PollerProcess process;
	// A running proxy with another tag has another binary, other arguments or other maps. Empty: the
	// binary is missing.
	std::string tag;
	std::string binary, libraries; // their identities, which are part of the tag
};

[[nodiscard]] PollerProcess proxy_process_of(const Config &config, std::vector<std::string> command = {},
					     std::string tag = {});
[[nodiscard]] std::string proxy_binary_of(const Config &config);
[[nodiscard]] std::vector<std::string> proxy_command_of(const Config &config, const Facts &facts,
							const std::string &tag);
// A new proxy ends the proxied connections, so an updated library waits for a restart of neuwerkd: the
// libraries of `previous` count while the binary is the same.
[[nodiscard]] ProxyLaunch proxy_launch_of(const Config &config, const Facts &facts,
					  const ProxyLaunch &previous);
void limit_time_wait(const Config &config, Files &files); // It needs root.
// The result has no signer.
[[nodiscard]] v1::ProxySettings proxy_settings_of(const Config &config, const Facts &facts);
[[nodiscard]] steering::SteeredPorts steered_ports_of(const Config &config);

} // namespace neuwerk::daemon
