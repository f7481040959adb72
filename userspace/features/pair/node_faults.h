// Lists and weighs the faults that lower the rank of a node.
#pragma once

#include "controller/component/component.h"
#include "controller/host/data_port_state.h"
#include "controller/host/routes.h"

namespace neuwerk::daemon {

struct NodeFaults {
	unsigned weight = 0; // includes Rank::cannot_serve if no client gets out
	std::vector<std::string> causes = {};
};

// Finds the ports that lack a carrier, an address or the program. It does no I/O.
[[nodiscard]] NodeFaults link_faults_of(const Config &config, const Facts &ports);
// Finds missing routes on the other ports, and the checks of /ready that fail.
[[nodiscard]] NodeFaults probed_faults_of(const Config &config, const Facts &ports, Routes &routes,
					  const Checks &checks);

} // namespace neuwerk::daemon
