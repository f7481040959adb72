// Declares the routes for cluster membership and administration.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::api {

inline constexpr std::string_view no_membership = "cluster membership requires cluster mode";

void add_cluster_routes(Routes &routes, Services &services);

} // namespace neuwerk::api
