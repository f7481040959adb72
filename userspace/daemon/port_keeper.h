// Keeps the data ports as they should be while neuwerkd serves, whatever happens to them: after every report
// of the kernel, and twice a second without one, what should be is compared with what is.
//
//   program, mode, index, MAC, MTU, redirect target   the corridor mends them (dataplane/corridor.h)
//   addresses and networks                            → settings and policy (policy_controller.h), and the
//   neighbours a port that is another device than before         → another poller: the sockets of this one
//   ended with it
#pragma once

#include "daemon/control/policy_controller.h"

#include <array>
#include <functional>
#include <string>

namespace neuwerk::daemon {

class PortKeeper {
public:
	static constexpr Duration period = std::chrono::milliseconds(500);
	// How often a changed address or MAC is told to the neighbours: the first time may be lost.
	static constexpr int announcement_count = 3;

	struct Parts {
		Enforcer &enforcer;
		PolicyController &control;
		std::function<Result<Facts>()> read_facts; // fresh from the kernel
		// The static SNAT address, and whatever else the host has for a port.
		std::function<Result<>(const Facts &)> prepare_host;
		std::function<void()> renew_poller;
		// ArpTable::announce
		std::function<void(std::uint32_t interface_index, Address own_address)> announce;
	};
	explicit PortKeeper(Parts parts) : parts_(std::move(parts)) {}

	// On the loop.
	void reconcile();

private:
	[[nodiscard]] Result<> follow_addresses();
	void announce_changes(const Facts &now);

	Parts parts_;
	std::array<int, NW_PORT_LIMIT> announcements_left_{};
	std::string fault_; // of the last time: it is said once
};

} // namespace neuwerk::daemon
