// Estimates from the output of `nft list ruleset` whether a host firewall drops the packets of clients.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

struct InputTraffic {
	std::string interface;
	std::string protocol;                   // "tcp" or "udp"
	std::optional<std::uint16_t> port = {}; // none: any port of any address, as for interception
};

// Returns the tables, such as "inet filter", that drop input by default and have no rule that may accept the
// traffic. Jumps and addresses are not evaluated, so a table can drop it without being listed.
[[nodiscard]] std::vector<std::string> tables_that_drop(const std::string &ruleset,
							const InputTraffic &traffic, bool has_ipv6);

} // namespace neuwerk::daemon
