// Asks the kernel where the packets of sample clients would go, and compares that with what Neuwerk needs.
#pragma once

#include "controller/host/data_port_state.h"

namespace neuwerk::daemon {

struct RoutingFindings {
	std::vector<std::string> faults;   // each with its cause and remedy
	std::vector<std::string> warnings; // the same
};

// Expects that Neuwerk's routing rules are in place.
[[nodiscard]] Result<RoutingFindings> survey_routing(const DataplaneConfig &config, const Facts &facts);

} // namespace neuwerk::daemon
