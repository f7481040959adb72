// Whether packets that may leave have somewhere to go: the route out of the outside port, and its gateway.
#pragma once

#include "base/clock.h"
#include "controller/host/routes.h"
#include "controller/host/surroundings.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace neuwerk::daemon {

// A gateway that is asked for without an answer is at times `failed` and at times `resolving`. What is silent
// stays so until it answers:
//
//   1. usable                 it answers
//   2. failed                 silent
//   3. resolving, unknown     as before; of a new gateway: it answers, for up to `patience`
//
// It watches one route for each family. Safe from every thread.
class GatewayWatch {
public:
	static constexpr Duration patience = std::chrono::seconds(10);

	// What a look at this gateway says; another one than last time is met without prejudice.
	[[nodiscard]] bool is_silent(const Route &way, NeighbourState state, Instant now,
				     IpFamily family = IpFamily::ipv4);
	// What the last look at it said; false: nobody has looked.
	[[nodiscard]] bool was_silent(const Route &way) const;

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
		Route way{}; // of the last look
		bool is_silent = false;
		Instant answered{}; // or met, if it never did
	};
	mutable std::mutex mutex_;
	std::array<Watched, 2> watched_{}; // by IpFamily
	std::atomic<bool> had_ipv6_route_ = false;
};

struct WayOut {
	std::string fault;       // for an operator; empty: packets have somewhere to go
	std::string detail;      // "by out0 to gateway 203.0.113.9"
	bool is_warning = false; // `detail` names a family that has no way out
};

// "ARP" or "neighbour discovery".
[[nodiscard]] const char *resolution_protocol(const Address &neighbour);

// Fresh from the kernel, at the same cost however many routes there are. A gateway that nobody has asked for
// is asked for: without traffic nobody else would notice that it is back.
//
// With dataplane.ipv6, the first rule that applies decides:
//   1. One side is IPv6-only, and there are IPv6 clients: IPv6 must have a way out.
//   2. IPv4 has no way out: a fault.
//   3. IPv6 has no way out, there are IPv6 clients, and IPv6 has had a route since the start: a fault.
//   4. IPv6 has no way out: a warning. The site may use IPv6 only between connected networks, or not yet.
[[nodiscard]] Result<WayOut> way_out(const DataplaneConfig &config, const Facts &facts, Routes &routes,
				     GatewayWatch &watch, Instant now);

} // namespace neuwerk::daemon
