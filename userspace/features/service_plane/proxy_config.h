// Reads the sections `proxy` and `tls_intercept` of config.yaml, and decides which policies need the proxy.
#pragma once

#include "features/service_plane/upstream_config.h"
#include "policy/model/policy.h"

namespace neuwerk::daemon {

struct ProxyConfig {
	std::uint16_t port = 0; // of the explicit proxy; 0: off
	std::vector<std::uint16_t> http_ports = {80};
	bool answers_forbidden = false;
	bool verifies_upstream = true;
	bool logs_queries = false;
	std::vector<std::string> secret_parameters; // SECRET=PARAMETER
	UpstreamConfig upstream;
	std::string upstream_ca;   // a file; empty: only the system's CAs
	std::uint32_t threads = 0; // 0: one per CPU
	std::string binary;        // empty: neuwerk-proxy next to neuwerkd
};

// An explicit port is added to dataplane.host_services.
[[nodiscard]] ConfigKeys proxy_keys(Config &config);
[[nodiscard]] Result<> check_proxy(const Config &config);

struct ProxyUse {
	bool needs_proxy = false;
	bool intercepts = false;
	bool terminates = false; // It accepts connections that are addressed to servers.
};
[[nodiscard]] ProxyUse proxy_use_of(const model::Policy &policy);

} // namespace neuwerk::daemon
