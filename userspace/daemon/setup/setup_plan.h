// What a setup would write, and what the operator should know before. Pure.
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

// Whoever reaches the host through these ports now still does: SSH, ping, and what else would be cut off.
[[nodiscard]] Result<SetupPlan> plan_setup(const SetupWish &wish, const SetupHost &host);

} // namespace neuwerk::daemon
