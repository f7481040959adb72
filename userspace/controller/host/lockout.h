// Detects, before XDP is attached, which clients would lose access to this host. On a data port, only
// dataplane.host_services reaches the host.
//
// The check is not repeated at each boot. <state>/data-ports records the ports and services that passed it or
// that the operator accepted. A change of them is checked again. That file is the only I/O.
#pragma once

#include "base/files.h"
#include "controller/config/config.h"
#include "controller/host/host_sockets.h"

#include <functional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// A TCP or UDP host service with a side or source networks.
struct RestrictedService {
	std::string service;                      // "tcp 22"
	std::vector<std::string> interfaces = {}; // empty: every data port
	std::vector<Network> sources = {};        // empty: every source

	bool operator==(const RestrictedService &) const = default;
};

// The part of the configuration that controls access to this host.
struct DataPorts {
	std::vector<std::string> interfaces;
	std::vector<std::string> services; // "tcp 22", "icmp": open on every port to every source
	std::vector<RestrictedService> restricted = {};

	bool operator==(const DataPorts &) const = default;
};
[[nodiscard]] DataPorts data_ports_of(const DataplaneConfig &config);

// Matches the bridges and virtual links of containers and VMs by their usual names.
[[nodiscard]] bool is_container_link(const std::string &interface);

struct Loss {
	std::uint8_t protocol;
	std::uint16_t port;
	bool is_ipv6; // a host service keeps it only where IPv6 is forwarded
	std::uint64_t inode;
	std::vector<std::string> peers;           // currently connected
	std::vector<std::string> interfaces = {}; // the data ports on which their packets arrive

	bool operator==(const Loss &) const = default;
};

// Returns the services that depend on a data port: a peer is connected through one, the service listens on
// its address, or the host has no other interface. `management` is the configured management interface. If it
// is empty, every other interface counts except container bridges. Without `admits_ipv6`, no host service
// keeps a session over IPv6.
[[nodiscard]] std::vector<Loss> losses_of(const HostView &host, const DataPorts &ports,
					  const std::string &management, bool admits_ipv6 = true);

class LockoutGuard {
public:
	// `has_served`: the state directory shows that neuwerkd ran on this host.
	LockoutGuard(Files &files, const std::string &state_directory, bool has_served);

	// Fails with invalid_argument if a client would lose access and that loss was not accepted before.
	// The one-line error shows what to add to the configuration. `program_of` names the owner of a
	// socket.
	[[nodiscard]] Result<> ask(const Config &config, const HostView &host,
				   const std::function<std::string(std::uint64_t inode)> &program_of) const;

	// Records these ports and services as accepted. Call it once XDP is attached.
	void remember(const DataplaneConfig &config);
	// Clears the record, so that the next start checks again.
	void forget();

private:
	Files &files_;
	std::string path_;
	bool has_served_;
};

} // namespace neuwerk::daemon
