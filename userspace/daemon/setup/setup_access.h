// Chooses the services of this host that a new configuration keeps reachable, and their side.
#pragma once

#include "daemon/setup/setup.h"

namespace neuwerk::daemon {

struct HostAccess {
	std::string http_section;    // YAML at the top level; empty: the API keeps its default address
	std::string metrics_section; // the same for the metrics
	std::string host_services;   // YAML below `dataplane:`
	std::vector<std::string> warnings;
};

// `losses` are the services that the data ports would cut off without an entry. The interfaces of `request`
// must exist.
[[nodiscard]] Result<HostAccess> plan_access(const SetupWish &request, const SetupHost &host,
					     const std::vector<Loss> &losses);

} // namespace neuwerk::daemon
