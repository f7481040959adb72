// Connects the command's network namespace to the appliance's, and that to the machine.
#pragma once

#include "base/address.h"
#include "sandbox/namespaces.h"

namespace neuwerk::cli {

struct SandboxNetwork {
	Fd command, appliance;       // the namespaces
	std::vector<Network> closed; // the machine's own addresses, and the link-local ones

	[[nodiscard]] Result<> create(PidNamespace &services);
	// The machine's resolvers, as the appliance reaches them.
	[[nodiscard]] std::vector<std::string> resolvers() const;
	[[nodiscard]] bool has_command_sent() const;
};

[[nodiscard]] std::vector<std::string> search_domains();
[[nodiscard]] Result<> enter_network(const Fd &network);
// Detaches this process from the terminal and the caller's environment, and sends its output to a log.
[[nodiscard]] Result<> become_service();
// An error that ends with the last lines of that log.
[[nodiscard]] tl::unexpected<Error> service_failure(const std::string &what);

} // namespace neuwerk::cli
