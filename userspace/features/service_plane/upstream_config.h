// Reads the keys that say how the proxy reaches and verifies servers: proxy.parent and proxy.host_cas.
#pragma once

#include "base/node_endpoint.h"
#include "controller/config/section.h"

namespace neuwerk::daemon {

struct HostCaConfig {
	std::vector<std::string> hosts;
	std::string path;
};

struct ParentConfig {
	NodeEndpoint address{}; // no host: there is no parent
	std::string username, password_secret;
	std::vector<std::string> exceptions; // networks and entries of hosts
};

struct UpstreamConfig {
	static constexpr std::size_t host_ca_limit_count = 32, entry_limit_count = 256;

	std::vector<HostCaConfig> host_cas;
	ParentConfig parent;
};

[[nodiscard]] ConfigKeys upstream_keys(UpstreamConfig &out);

// Fails if the file has no complete PEM certificate, or is too large. `key` is for the message.
[[nodiscard]] Result<std::string> read_ca_file(std::string_view key, const std::string &path,
					       std::size_t limit_bytes);
// All files together fit into one gRPC message.
inline constexpr std::size_t upstream_ca_limit_bytes = 2 << 20, host_ca_limit_bytes = 32 << 10;

} // namespace neuwerk::daemon
