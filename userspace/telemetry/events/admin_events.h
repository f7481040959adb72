// Defines the event for a write through the API, or a login.
#pragma once

#include "store/identity/identity.h"

namespace neuwerk::telemetry {

struct AdminRequest {
	bool is_login, is_success;
	const identity::Subject &subject; // empty for a refused login
	std::string_view peer, method, path, summary;
	int status;
	std::vector<std::pair<std::string, std::string>> object = {}; // what the path does not name
	std::string reason = {};                                      // of a refused single sign-on
};

} // namespace neuwerk::telemetry
