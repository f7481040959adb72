// Checks that the outside port has an egress route and a reachable gateway.
#pragma once

#include "base/clock.h"
#include "controller/host/routes.h"
#include "controller/host/data_port_state.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace neuwerk::daemon {

// The state of an unresponsive gateway alternates between `failed` and `resolving`. This class reports the
// gateway as silent until it answers:
//
//   1. usable      not silent
//   2. failed      silent
//   3. resolving   unchanged, until `reply_timeout` has passed since it last answered or was first seen
//   4. unknown     unchanged
//
// It watches one route for each family. Safe from every thread.
class GatewayWatch {
public:
	static constexpr Duration reply_timeout = std::chrono::seconds(10);

	// Records the gateway's state and returns the result. A change of the route resets the history.
	[[nodiscard]] bool is_silent(const Route &egress, NeighbourState state, Instant now,
				     IpFamily family = IpFamily::ipv4);
	// Queries and records the gateways that egress_status() has last found, without a route lookup.
	void probe(Routes &routes, Instant now);
	void stop_probing(IpFamily family); // until the next is_silent()
	// Returns the last result for this route, or false if there is none.
	[[nodiscard]] bool was_silent(const Route &egress) const;

	void note_ipv6_route()
	{
		had_ipv6_route_ = true;
	}
	[[nodiscard]] bool had_ipv6_route() const
	{
		return had_ipv6_route_;
	}

private:
	struct Watched {
		Route egress{}; // of the last check
		bool is_silent = false;
		bool is_probed = false;
		Instant answered{}; // or when it was first seen, if it never answered
	};
	static void record(Watched &watched, NeighbourState state, Instant now);

	mutable std::mutex mutex_;
	std::array<Watched, 2> watched_{}; // by IpFamily
	std::atomic<bool> had_ipv6_route_ = false;
};

struct EgressStatus {
	std::string fault;       // for an operator; empty: the route is usable
	std::string detail;      // "by out0 to gateway 203.0.113.9"
	bool is_warning = false; // `detail` names a family without a usable route
};

// "ARP" or "neighbour discovery".
[[nodiscard]] const char *resolution_protocol(const Address &neighbour);

// Queries the kernel, at a cost that does not depend on the number of routes. It triggers the resolution of
// an unresolved gateway, because without traffic its recovery would go unnoticed.
//
// With dataplane.ipv6, the first rule that applies decides:
//   1. One side is IPv6-only, and there are IPv6 clients: IPv6 must have a usable route.
//   2. IPv4 has no usable route: a fault.
//   3. IPv6 has no usable route, there are IPv6 clients, and IPv6 has had a route since the start: a fault.
//   4. IPv6 has no usable route: a warning. The site may use IPv6 only between connected networks, or not
//      yet.
[[nodiscard]] Result<EgressStatus> egress_status(const DataplaneConfig &config, const Facts &facts,
						 Routes &routes, GatewayWatch &watch, Instant now);

} // namespace neuwerk::daemon
