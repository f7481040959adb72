// Reports each write through the API, and each login.
#pragma once

#include "api/http/server.h"
#include "features/changes/changed_object.h"
#include "telemetry/events/admin_events.h"

namespace neuwerk::daemon {

using telemetry::AdminRequest;

// Wraps the handlers, so a change is reported by the node that makes it, even if its client has disconnected.
void watch_admin_requests(api::Routes &routes, api::ServerOptions &options,
			  const api::Authenticate &authenticate,
			  const std::function<void(const AdminRequest &, const ChangedObject &)> &report);

} // namespace neuwerk::daemon
