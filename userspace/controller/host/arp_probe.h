// Asks whether another machine has an IPv4 address, and announces an address of this host (RFC 5227). A probe
// changes no neighbour's cache.
#pragma once

#include "base/clock.h"
#include "base/fd.h"
#include "controller/host/data_port_state.h"

#include <optional>

namespace neuwerk::daemon {

// Sends gratuitous ARP, which moves an address to this port in the caches of its neighbours.
class ArpAnnouncer {
public:
	void announce(const DataPortState &port, const Address &address);

private:
	Fd socket_; // It receives nothing. It stays open, because closing it takes milliseconds.
};

class ArpProbe {
public:
	using Mac = std::array<std::uint8_t, 6>;

	// Sends the probe. If that fails, there is no answer.
	ArpProbe(const DataPortState &port, const Address &address);

	// Returns the machine that has answered, or that answers within the timeout.
	[[nodiscard]] std::optional<Mac> answer(Duration timeout);

private:
	Fd socket_;
	Mac own_mac_;
	std::uint32_t address_be_;
	std::optional<Mac> answer_;
};

} // namespace neuwerk::daemon
