// Who would lose this host when XDP takes the data ports, before it does.
//
// On a data port only dataplane.host_services reaches the host. That is asked once for each host, not at each
// boot: <state>/data-ports remembers with which ports and services it went well, or was wanted. Other ones
// are a new question. Pure, but for the note.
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

// What of a configuration decides who reaches this host.
struct DataPorts {
	std::vector<std::string> interfaces;
	std::vector<std::string> services; // "tcp 22", "icmp": open on every port to every source
	std::vector<RestrictedService> restricted = {};

	bool operator==(const DataPorts &) const = default;
};
[[nodiscard]] DataPorts data_ports_of(const DataplaneConfig &config);

struct Loss {
	std::uint8_t protocol;
	std::uint16_t port;
	bool is_ipv6; // a host service keeps it only where IPv6 is forwarded
	std::uint64_t inode;
	std::vector<std::string> peers;           // who is connected at this moment
	std::vector<std::string> interfaces = {}; // the data ports on which their packets arrive

	bool operator==(const Loss &) const = default;
};

// Services that people reach through a data port: because one is connected that way now, because the service
// listens on an address there, or because the host has no other interface to reach it by. `management`: the
// interface that the configuration calls so; empty: every other one counts, bridges of containers aside.
// Without `admits_ipv6`, no host service keeps a session over IPv6.
[[nodiscard]] std::vector<Loss> losses_of(const HostView &host, const DataPorts &ports,
					  const std::string &management, bool admits_ipv6 = true);

class LockoutGuard {
public:
	// `has_served`: the state directory shows that neuwerkd ran on this host.
	LockoutGuard(Files &files, const std::string &state_directory, bool has_served);

	// Fails with invalid_argument, in one line that has what to add to the configuration, when somebody
	// would be cut off whom nobody has given up yet. `program_of` names who has a socket.
	[[nodiscard]] Result<> ask(const Config &config, const HostView &host,
				   const std::function<std::string(std::uint64_t inode)> &program_of) const;

	// XDP serves these ports: the answer holds from now on.
	void remember(const DataplaneConfig &config);
	// The host is nobody's again: the next start asks.
	void forget();

private:
	Files &files_;
	std::string path_;
	bool has_served_;
};

} // namespace neuwerk::daemon
