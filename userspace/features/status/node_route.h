// Serves the name of this node and the state of its data ports.
#pragma once

#include "api/http/routes.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

void add_node_route(api::Routes &routes, const Config &config);

} // namespace neuwerk::daemon
