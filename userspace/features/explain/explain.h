// Answers an explain request for one packet or hostname.
#pragma once

#include "features/dns/name_lookup.h"
#include "features/status/node_monitor.h"

namespace neuwerk::daemon {

class NamedSets;

// The request and the result are JSON.
[[nodiscard]] Result<std::string> explain_packet(NodeMonitor &node, const NameLookup *dns,
						 const std::string &body, const NamedSets *sets = nullptr);

} // namespace neuwerk::daemon
