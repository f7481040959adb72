// Front door of api/: the management API, one table of routes that a server answers.
//
//   http/ connections, requests, which member answers     handling/ what every route works with
//   members/ questions to all members of a cluster        certificates/ those of the HTTPS listener
//   here: the other routes, and the description of all
#pragma once

#include "api/certificates/tls_material.h"
#include "api/handling/services.h"
#include "api/http/server.h"

#include <vector>

namespace neuwerk::api {

// Returns the routes of this module followed by `more`, and a route that describes all of them.
[[nodiscard]] Routes all_routes(Services &services, Routes more = {});
[[nodiscard]] std::vector<Schema> all_schemas();

} // namespace neuwerk::api
