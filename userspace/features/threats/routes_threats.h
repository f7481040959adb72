// Declares the routes for threat findings, silences and the status of threat feeds.
#pragma once

#include "api/handling/services.h"
#include "features/threats/threat_query.h"

#include <boost/json.hpp>

namespace neuwerk::api {

// Safe from every thread.
class ThreatSource {
public:
	virtual ~ThreatSource() = default;
	[[nodiscard]] virtual boost::json::array findings(const ThreatQuery &query) const = 0; // of this node
	[[nodiscard]] virtual boost::json::object feed_status() const = 0; // of the feeds that exist
};

void add_threats_routes(Routes &routes, Services &services, const ThreatSource &source);

} // namespace neuwerk::api
