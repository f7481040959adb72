// Declares the routes that show this node's view of its cluster and its fabrics.
#pragma once

#include "api/handling/services.h"
#include "controller/modes/fabric/fabric_node.h"
#include "controller/modes/leaderless/leaderless_node.h"

namespace neuwerk::api {

// `fabric` is null on a node without a fabric.
void add_cluster_info_routes(Routes &routes, Services &services, const daemon::FabricNode *fabric,
			     const daemon::LeaderlessNode *leaderless = nullptr);

} // namespace neuwerk::api
