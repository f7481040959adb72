// Opens and configures the TCP sockets of the engine.
#pragma once

#include "proxy/engine.h"

namespace neuwerk::proxy {

// Whether the proxy must never connect to this address.
[[nodiscard]] bool is_forbidden_destination(const Address &address, const Settings &settings);

// Ports that the kernel may refuse for one connection. Each attempt needs a new socket.
inline constexpr std::uint32_t port_attempt_limit_count = 32;

// Starts a non-blocking connect. Fails with resource_exhausted if descriptors or ports have run out.
// It skips the source ports for which `is_in_use` holds.
[[nodiscard]] Result<Fd> start_connect(const Endpoint &server, const Egress &egress, const Settings &settings,
				       const std::function<bool(std::uint16_t)> &is_in_use);

// Sets TCP_NODELAY and keepalive, and makes a close send a reset, so that a crash does not look like an end.
void prepare_socket(int fd);
void allow_orderly_close(int fd);

[[nodiscard]] std::optional<Endpoint> local_endpoint(int fd);
[[nodiscard]] std::optional<Endpoint> remote_endpoint(int fd);

} // namespace neuwerk::proxy
