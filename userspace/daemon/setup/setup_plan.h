// Computes the file that the setup would write, and its warnings. It does no I/O.
#pragma once

#include "daemon/setup/setup.h"

namespace neuwerk::daemon {

struct SetupPlan {
	std::string config; // the text of config.yaml
	std::vector<std::string> warnings;
};

// The error lists the interfaces that there are; `role` is "inside", "outside" or "management".
[[nodiscard]] Result<SetupInterface> find_interface(const SetupHost &host, std::string_view role,
						    const std::string &name);

// The plan keeps SSH, ping and the host's other services reachable through the data ports.
[[nodiscard]] Result<SetupPlan> plan_setup(const SetupWish &request, const SetupHost &host);

} // namespace neuwerk::daemon
