// Finds the rules that allow traffic which this node cannot forward.
#pragma once

#include "controller/host/data_port_state.h"
#include "controller/host/routes.h"

namespace neuwerk::daemon {

inline constexpr int obstacle_lookup_limit_count =
	1024; // The routes of further destinations are not checked.

[[nodiscard]] std::vector<policy::Warning> rule_obstacles(const model::Policy &policy,
							  const DataplaneConfig &config, const Facts &facts,
							  Routes *routes);

} // namespace neuwerk::daemon
