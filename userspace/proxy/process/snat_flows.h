// Finds the SNAT flows that got one of the proxy's ports before the proxy started.
//
// XDP would send the server's answers on such a port to the flow's client. The flow table has the answer
// until it grows, because the unprivileged proxy cannot map further segments. After that, the flows that were
// last seen keep their ports.
#pragma once

#include "abi/config.h"
#include "base/ip.h"

#include <mutex>
#include <set>
#include <span>
#include <tuple>
#include <vector>

namespace neuwerk::proxy {

class SnatFlows {
public:
	using Segments = std::vector<std::span<const nw_flow_line>>; // of equal size

	// Reads the whole table once. Without segments, no port is held.
	SnatFlows(const nw_config &config, Segments segments, std::uint16_t first_port,
		  std::uint16_t port_count);

	// Safe from every thread.
	[[nodiscard]] bool holds(const Endpoint &source, const Endpoint &server) const;
	void forget_ended(); // Call it periodically, from one thread.

private:
	using Connection = std::tuple<Address, std::uint16_t, Address, std::uint16_t>; // source, then server

	[[nodiscard]] bool probe(const nw_tuple &reply, std::uint32_t mask) const;

	const nw_config &config_;
	const Segments segments_;
	mutable std::mutex mutex_;
	std::set<Connection> last_seen_; // It only shrinks.
};

} // namespace neuwerk::proxy
