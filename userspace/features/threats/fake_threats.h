// Provides tests with the threat routes of a node that has no findings and no feeds.
#pragma once

#include "features/threats/routes_threats.h"

namespace neuwerk::api {

inline void add_routes_without_threats(Routes &routes, Services &services)
{
	static const struct : ThreatSource {
		[[nodiscard]] boost::json::array findings(const ThreatQuery &) const override
		{
			return {};
		}
		[[nodiscard]] boost::json::object feed_status() const override
		{
			return {{"snapshot_version", 0}, {"feeds", boost::json::array()}};
		}
	} source{};
	add_threats_routes(routes, services, source);
}

} // namespace neuwerk::api
