// Detects whether an address is a node's join listener or its cluster listener.
#pragma once

#include <chrono>
#include <string>

namespace neuwerk::cli {

inline constexpr std::chrono::milliseconds listener_timeout{1000};

// Returns "join" for cleartext HTTP/2, whose server sends first. Returns "cluster" for another server that
// accepts connections, such as a TLS listener. Returns "" if nothing listens or the result is unclear.
[[nodiscard]] std::string listener_at(const std::string &endpoint);

} // namespace neuwerk::cli
