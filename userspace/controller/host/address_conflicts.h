// Finds configured external addresses that belong to another host or network.
#pragma once

#include "controller/host/data_port_state.h"

namespace neuwerk::daemon {

struct AddressConflicts {
	std::string error;
	std::string warning; // about a single dataplane.snat address, which earlier releases accept
};

[[nodiscard]] AddressConflicts address_conflicts(const DataplaneConfig &config, const Facts &facts);

} // namespace neuwerk::daemon
