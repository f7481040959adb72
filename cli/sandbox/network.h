// Connects the command's network namespace to the appliance's, and that through the relay to the machine.
#pragma once

#include "relay/relay.h"
#include "sandbox/caller.h"

namespace neuwerk::cli {

class SandboxNetwork {
public:
	// Creates the namespaces. The appliance also gets `proxy_address`, if there is one.
	[[nodiscard]] Result<> create(PidNamespace &services, const std::optional<Address> &proxy_address);
	[[nodiscard]] Result<> start_relay(PidNamespace &services, const Caller &caller,
					   relay::Openings openings);
	// Adds the relay's new reports to `reports`. Returns false once the relay has ended.
	bool read_reports();
	// Waits until the relay has delivered what the command has sent, or for a signal that ends a process.
	void drain();
	// Sends an empty datagram as the command would.
	void send_datagram(const Endpoint &destination) const;

	Fd command, appliance; // the namespaces
	std::vector<relay::Report> reports;

private:
	Fd stack_, appliance_tun_, stack_tun_, control_;
};

[[nodiscard]] bool kernel_has_ipv6();
[[nodiscard]] Result<> enter_network(const Fd &network);
// Detaches this process from the terminal and the caller's environment, and sends its output to a log.
[[nodiscard]] Result<> become_service();
[[nodiscard]] std::string service_log();
// An error that ends with the last lines of that log.
[[nodiscard]] std::unexpected<Error> service_failure(const std::string &what);

} // namespace neuwerk::cli
