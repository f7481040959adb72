// Defines the section `dns` of config.yaml.
#pragma once

#include "features/dns/proxy/settings.h"
#include "policy/resolvers.h"

#include <optional>

namespace neuwerk::daemon {

struct Config;
struct ConfigKey;

struct DnsConfig {
	static constexpr std::uint16_t port = 53;

	names::Settings proxy;      // no upstreams: there is none
	std::vector<Endpoint> bind; // empty: the addresses of the inside ports and the management interface
	std::vector<Address> virtual_addresses; // of a pair; the standby listens on them too
	std::vector<Address> targets;
	policy::Resolvers resolvers{.checks_server_names = true}; // without the addresses of this host
	std::uint32_t idle_s = 420, sweep_period_s = 30, refresh_s = 86'400;
	std::uint32_t prefetch_queries_per_second = 600; // 0: no name is resolved ahead of time
	bool allows_private_answers = false;
	std::vector<Network> protected_networks, site_resolvers;
	std::string fabric; // empty: grants are not shared
};

[[nodiscard]] std::vector<ConfigKey> dns_keys(Config &config);

} // namespace neuwerk::daemon
