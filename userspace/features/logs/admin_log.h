// Logs who changed what through the API, and who logged in.
#pragma once

#include "api/http/server.h"
#include "features/logs/records/router.h"

namespace neuwerk::daemon {

// Wraps the handlers, so a change is logged by the node that makes it, even if its client has disconnected.
void log_admin_requests(logs::Router &router, api::Routes &routes, api::ServerOptions &options,
			const api::Authenticate &authenticate);

} // namespace neuwerk::daemon
