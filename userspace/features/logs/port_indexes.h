// Finds the interface index of the data port that leads to a host, for IPFIX records.
#pragma once

#include "base/clock.h"
#include "controller/config/config.h"

#include <map>
#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread.
class PortIndexes {
public:
	static constexpr std::size_t host_limit_count = 65'536;
	static constexpr Duration lifetime = std::chrono::seconds(10); // of what is cached

	PortIndexes(std::vector<dataplane::PortSpec> ports, const Clock &clock)
	    : ports_(std::move(ports)), clock_(clock)
	{
	}

	[[nodiscard]] std::uint32_t find(const Address &host, bool is_inside); // 0: the port does not exist

private:
	void refresh();

	const std::vector<dataplane::PortSpec> ports_;
	const Clock &clock_;
	std::mutex mutex_; // for the members below
	Instant expires_{};
	std::vector<std::uint32_t> inside_, outside_;
	std::map<Address, std::uint32_t> routed_;
};

} // namespace neuwerk::daemon
