// Declares the routes that manage Kubernetes integrations.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::api {

void add_integrations_routes(Routes &routes, Services &services);

} // namespace neuwerk::api
