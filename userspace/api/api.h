// Front door of api/: the management API, one table of routes that a server answers.
//
//   http/ connections, requests, which member answers     handling/ what every route works with
//   members/ questions to all members of a cluster        certificates/ those of the HTTPS listener
//   integrations/ routes about other systems              here: the other routes, and the description of all
#pragma once

#include "api/certificates/tls_material.h"
#include "api/handling/services.h"
#include "api/http/server.h"

#include <vector>

namespace neuwerk::api {

// The whole table: each noun adds its routes in a file of its own (routes_*.cpp).
[[nodiscard]] Routes all_routes(Services &services);
[[nodiscard]] std::vector<Schema> all_schemas();
// For the admin listener on loopback: those routes about data planes that change nothing ask for no token.
void open_distribution_reads(Routes &routes, const Services &services);

} // namespace neuwerk::api
