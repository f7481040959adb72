// Finds the interface index of the data port through which a packet leaves, for IPFIX records.
#pragma once

#include "base/clock.h"
#include "controller/config/config.h"
#include "dataplane/routing/routing.h"

#include <map>
#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread.
class PortIndexes {
public:
	static constexpr std::size_t route_limit_count = 65'536;
	static constexpr Duration lifetime = std::chrono::seconds(10); // of what is cached

	PortIndexes(std::vector<dataplane::PortSpec> ports, const Clock &clock)
	    : ports_(std::move(ports)), clock_(clock)
	{
	}

	// Returns 0 if the port does not exist.
	[[nodiscard]] std::uint32_t find(const Endpoint &source, const Endpoint &destination,
					 std::uint8_t protocol, bool is_inside);

private:
	void refresh();

	const std::vector<dataplane::PortSpec> ports_;
	const Clock &clock_;
	std::mutex mutex_; // for the members below
	Instant expires_{};
	std::vector<std::uint32_t> inside_, outside_;
	routing::Router router_;
	// By source, destination, protocol and the lower port, which is usually the server's.
	std::map<std::tuple<Address, Address, std::uint8_t, std::uint16_t>, std::uint32_t> routed_;
};

} // namespace neuwerk::daemon
