// The never-block set, as far as this host and its configuration tell it.
#pragma once

#include "daemon/config/config.h"
#include "daemon/gossip/block_table.h"

namespace neuwerk::daemon {

// Own addresses, the management network, gateways, name servers, control planes and `blocks.never`.
[[nodiscard]] std::vector<Exemption> exemptions_of_host(const Config &config, Files &files);

// Of "192.0.2.7" or "192.0.2.7:9600"; a name adds nothing.
void add_exemption(std::vector<Exemption> &to, std::string_view address, std::string why);

} // namespace neuwerk::daemon
