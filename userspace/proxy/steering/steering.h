// Installs and removes what brings the connections that XDP passes to the proxy's listeners.
//
// The order matters. Routing rules without the sk_lookup program would let a wildcard listener of the host
// accept these connections.
//   1. The sk_lookup program is attached, and pinned as `proxy_link`.
//   2. The routing rules are added (routing.h).
//   3. `is_steering` is set in the map `proxy_config`, so XDP begins to pass packets.
// Removal goes backwards. All of it stays in place when neuwerkd ends.
#pragma once

#include "base/ip.h"
#include "dataplane/maps/maps.h"
#include "proxy/steering/routing.h"

#include <vector>

namespace neuwerk::steering {

class Steering {
public:
	// Opens the map `proxy_config`, and writes the ports on which the proxy checks the Host.
	[[nodiscard]] static Result<Steering>
	open(const std::string &bpffs, std::span<const std::uint16_t> http_ports, bool answers_forbidden);

	void set_dns_listeners(std::span<const Endpoint> listeners);
	// Repairs what is missing, so call it periodically. The first call replaces an earlier program. It
	// needs privileges.
	[[nodiscard]] Result<> install(const SteeredPorts &ports);
	// This includes a part of it that an earlier process has left.
	[[nodiscard]] bool is_installed() const;

private:
	Steering(std::string bpffs, dataplane::Map config);
	[[nodiscard]] Result<> attach();

	std::string bpffs_;
	dataplane::Map config_;
	bool has_own_program_ = false;
};

// Removes the steering, also if the maps are gone.
[[nodiscard]] Result<> uninstall(const std::string &bpffs);

} // namespace neuwerk::steering
