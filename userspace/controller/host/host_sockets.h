// Lists this host's addresses, and its sockets from /proc/net.
#pragma once

#include "base/files.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

// Addresses are text, as inet_ntop(3) writes them; an IPv4 address inside an IPv6 socket is an IPv4 address.
struct HostSocket {
	std::uint8_t protocol; // IPPROTO_TCP or IPPROTO_UDP
	std::string address;   // "0.0.0.0" or "::": all local addresses
	std::uint16_t port;
	std::string peer; // "198.51.100.7"; empty for a listening socket
	std::uint64_t inode;

	bool operator==(const HostSocket &) const = default;
};

struct HostAddress {
	std::string interface;
	std::string address;

	bool operator==(const HostAddress &) const = default;
};

struct HostView {
	std::vector<HostSocket> sockets;
	std::vector<HostAddress>
		addresses; // of interfaces that are up and have a carrier; no loopback, no link-local
	std::uint16_t first_own_port = 32768; // the start of net.ipv4.ip_local_port_range
	std::uint16_t last_own_port = 60999;  // its end
	// The interface of the route to a peer, or "" if there is none. May be unset.
	std::function<std::string(const std::string &peer)> interface_towards = {};
};

// Parses one of /proc/net/{tcp,tcp6,udp,udp6}. It omits connections that are opening or closing.
[[nodiscard]] std::vector<HostSocket> parse_sockets(std::uint8_t protocol, std::string_view table);

// Reads this process's network namespace. `own_ports` is net.ipv4.ip_local_port_range from when the sockets
// were opened, such as "32768 60999"; empty: the kernel's default.
[[nodiscard]] Result<HostView> view_host(Files &files, const std::string &own_ports);

// Returns the name of the program that owns this socket, or "" if none is found.
[[nodiscard]] std::string program_of(std::uint64_t inode);

} // namespace neuwerk::daemon
