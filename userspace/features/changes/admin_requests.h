// Reports each write through the API, and each login.
#pragma once

#include "api/http/server.h"

namespace neuwerk::daemon {

// It is also an event of the feed.
struct AdminRequest {
	bool is_login, is_success;
	const api::Request &request;
	const identity::Subject &subject; // empty for a refused login
	std::string_view method, summary;
	int status;
	std::vector<std::pair<std::string, std::string>> object = {}; // what the path does not name
	std::string reason = {};                                      // of a refused single sign-on
};

// Wraps the handlers, so a change is reported by the node that makes it, even if its client has disconnected.
void watch_admin_requests(api::Routes &routes, api::ServerOptions &options,
			  const api::Authenticate &authenticate,
			  const std::function<void(const AdminRequest &)> &report);

} // namespace neuwerk::daemon
