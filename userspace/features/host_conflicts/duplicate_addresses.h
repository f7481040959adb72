// Finds static external addresses for which a second machine answers.
#pragma once

#include "controller/config/config.h"

namespace neuwerk::daemon {

// Returns warnings. It sends probes only if VRRP is admitted, and then waits for the answers.
[[nodiscard]] std::vector<std::string> survey_duplicate_addresses(const DataplaneConfig &config);

} // namespace neuwerk::daemon
