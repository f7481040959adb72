// Resolves a joiner's seeds: configured addresses, and DNS SRV names that expand to several (RFC 2782).
#pragma once

#include "base/result.h"
#include "cluster/pki/pki.h"
#include "base/resolver/resolver.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

inline constexpr std::uint16_t default_join_port = 9601;
inline constexpr std::size_t seed_limit_count = 64; // after DNS

using resolver::ServiceTarget;

// Asks the system's resolver. Fails with unavailable or not_found.
[[nodiscard]] Result<std::vector<ServiceTarget>> look_up_service(const std::string &name);

using ServiceLookup = std::function<Result<std::vector<ServiceTarget>>(const std::string &)>;
// Each of `configured` is "192.0.2.7:9601", "[2001:db8::7]:9601", a host name with a port, either without one
// (then default_join_port), or a service, "_neuwerk-join._tcp.example.net". Without duplicates, in order.
// Fails with invalid_argument for an entry that is none of them; with the look-up's error only when nothing
// else is left.
[[nodiscard]] Result<std::vector<std::string>> unfold_seeds(const std::vector<std::string> &configured,
							    const ServiceLookup &look_up);

// Returns the addresses of a name as inet_ntop(3) writes them, or none for an unknown name.
using HostLookup = std::function<std::vector<std::string>(const std::string &host)>;
// Uses the system's resolver. An address literal resolves to itself.
[[nodiscard]] std::vector<std::string> look_up_host(const std::string &host);
[[nodiscard]] std::vector<std::string> addresses_of_this_host();
// Removes the seeds that point to this host's own join listener on `port`. A node cannot join through itself,
// and a seed list that all nodes share includes each of them.
[[nodiscard]] std::vector<std::string> without_own(const std::vector<std::string> &seeds, std::uint16_t port,
						   const std::vector<std::string> &own_addresses,
						   const HostLookup &look_up);

// Both return the adjacent port on the same host. By default, the cluster port is the join port minus one.
[[nodiscard]] std::string cluster_listener_of(const std::string &seed);
[[nodiscard]] std::string join_listener_of(const std::string &cluster_listener);

inline constexpr std::chrono::milliseconds listener_probe_timeout{1000};
// Identifies the cluster listener at `address` by its certificate. The certificate is not verified, so use
// the result only as a hint. Blocks for at most the timeout above. Fails with unavailable if there is no such
// listener.
[[nodiscard]] Result<NodeSubject> look_at_listener(const std::string &address);

} // namespace neuwerk::cluster
