// Serves the name, zone and version of each Raft member. They are not replicated, so the route asks the
// members.
#pragma once

#include "api/handling/services.h"
#include "api/http/routes.h"

#include <string>

namespace neuwerk::api {

struct MemberLabels {
	std::string name; // If it is empty, the host's name is used.
	std::string zone, version;
};

[[nodiscard]] Route member_labels_route(Services &services, MemberLabels own);

} // namespace neuwerk::api
