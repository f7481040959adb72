// Passes a request on to the node that its parameter `node` names.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::daemon {
class FabricNode;
struct Config;
} // namespace neuwerk::daemon

namespace neuwerk::capture {

[[nodiscard]] std::string own_node_name(const daemon::Config &config);

// Returns nullopt if this node must answer. The response has that node's id in X-Neuwerk-Node.
[[nodiscard]] std::optional<api::Response> ask_other_node(const api::Call &call, api::Services &services,
							  daemon::FabricNode &fabric,
							  const daemon::Config &config);

} // namespace neuwerk::capture
