// Reads the kernel's counters of a TCP socket.
#pragma once

#include <cstdint>

namespace neuwerk::proxy {

// Bytes include the Ethernet, IP and TCP headers, but no TCP option except for timestamps.
struct TcpTraffic {
	std::uint64_t packets_out = 0, bytes_out = 0, packets_in = 0, bytes_in = 0;
	std::uint32_t idle_ms = 0; // since the last data in either direction
	std::uint64_t payload_bytes_out = 0;
};

[[nodiscard]] TcpTraffic traffic_of(int socket, bool is_ipv4);

} // namespace neuwerk::proxy
