// Defines the addresses and paths of a sandbox.
//
//   command: eth0 -- inside [appliance] outside -- slirp4netns -- the machine's sockets
#pragma once

#include <string>

namespace neuwerk::cli::sandbox {

inline const std::string networks = "100.127.254.0/23", outside_network = "100.127.255.0/24";
inline const std::string command_address = "100.127.254.2", gateway_address = "100.127.254.1";
inline const std::string machine_resolver =
	"100.127.255.3"; // slirp4netns forwards it to the first nameserver.
inline constexpr int mtu_bytes = 9000;

// A private tmpfs covers this directory. It exists on every machine, so no mount point is left behind.
inline const std::string shared_directory = "/sys/fs/bpf";
inline const std::string appliance_directory = shared_directory + "/appliance"; // hidden from the command
inline const std::string resolver_file = "/etc/resolv.conf";

} // namespace neuwerk::cli::sandbox
