// Finds the nodes that a confirmation of the policy has not reached.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::api {

// Waits briefly for the members and data planes, and names those that are still missing.
[[nodiscard]] std::vector<std::string> await_confirmed_nodes(const Services &services);

} // namespace neuwerk::api
