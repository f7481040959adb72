// Generates the lines of config.yaml with which a new node joins this node's cluster and fabrics.
#pragma once

#include "api/handling/services.h"
#include "controller/modes/fabric/fabric_node.h"

namespace neuwerk::daemon {

void add_member_config_route(api::Routes &routes, const api::Services &services, const Config &config,
			     const Links &links);

} // namespace neuwerk::daemon
