// Answers an explain request for one packet or hostname.
#pragma once

#include "features/dns/name_lookup.h"
#include "features/explain/expired_rules.h"
#include "features/status/node_monitor.h"

namespace neuwerk::daemon {

class NamedSets;

struct ExplainSources {
	NodeMonitor &node;
	const NameLookup *dns; // Both may be null.
	const NamedSets *sets;
	ExpiredRules &expired_rules;
	bool lacks_ca;
};

// The request and the result are JSON.
[[nodiscard]] Result<std::string> explain_packet(const ExplainSources &sources, const std::string &body);

} // namespace neuwerk::daemon
