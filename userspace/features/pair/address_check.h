// Finds addresses in the section `pair` that cannot be right on this host.
#pragma once

#include "controller/host/data_port_state.h"

namespace neuwerk::daemon {

// Fails with invalid_argument. It does no I/O, and a port without addresses causes no error.
[[nodiscard]] Result<> check_pair_addresses(const Config &config, const Facts &ports);

// Returns warnings about addresses that are unreachable or in use. It sends ARP probes.
[[nodiscard]] std::vector<std::string> survey_pair_addresses(const Config &config, const Facts &ports);

} // namespace neuwerk::daemon
