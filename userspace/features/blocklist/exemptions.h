// Lists the networks that this host needs, which are never blocked.
#pragma once

#include "controller/config/config.h"
#include "features/blocklist/block_table.h"

namespace neuwerk::daemon {

struct BlocklistConfig {
	std::vector<Network> never_blocked;
};

// Returns own addresses, the management network, gateways, name servers, control planes and `blocks.never`.
[[nodiscard]] std::vector<Exemption> exemptions_of_host(const Config &config, Files &files);

// Accepts an address of either family, with or without a port. A name adds nothing.
void add_exemption(std::vector<Exemption> &to, std::string_view address, std::string why);

} // namespace neuwerk::daemon
