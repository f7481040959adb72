// Serves the list of tokens that a revocation would end, so that a client can name them before it asks.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::daemon {

// `services` outlives the routes.
void add_affected_tokens_route(api::Routes &routes, const api::Services &services);

} // namespace neuwerk::daemon
