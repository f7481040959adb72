// Declares the routes that create, import, export and rotate the interception CA.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::interception {

struct NodeRole {
	bool is_data_plane = false; // It gets an intermediate, so a CA in its own store would have no effect.
	// Returns the CAs that authenticate data planes, if the operator provides them.
	std::function<std::string()> stream_ca_pem = [] { return std::string(); };
};

void add_ca_routes(api::Routes &routes, api::Services &services, const NodeRole &role);

} // namespace neuwerk::interception
