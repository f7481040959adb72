// Declares the routes for health, statistics, flows, events, findings and support archives.
#pragma once

#include "api/handling/diagnostics_query.h"
#include "api/handling/services.h"

#include <boost/json.hpp>

namespace neuwerk::api {

// Renders this node's JSON for these routes and for the support archive. Calls may block, and are safe from
// every thread but the control thread.
class Reports {
public:
	virtual ~Reports() = default;

	[[nodiscard]] virtual std::string readiness(bool dataplane_only, bool &is_ready) = 0;
	[[nodiscard]] virtual Result<std::string> node_status() = 0;
	[[nodiscard]] virtual Result<std::string> counters() = 0;
	[[nodiscard]] virtual Result<std::string> flows(const FlowFilter &filter) = 0;
	[[nodiscard]] virtual Result<std::string> nat() = 0;
	[[nodiscard]] virtual Result<boost::json::object> stats_object() = 0; // at most 1 s old
	[[nodiscard]] virtual std::optional<std::string> recent_stats() = 0;  // from the cache; never blocks
	[[nodiscard]] virtual Result<std::shared_ptr<StreamSource>> events() = 0;
	[[nodiscard]] virtual Result<std::shared_ptr<StreamSource>> wiretap(const WiretapFilter &wanted) = 0;
	[[nodiscard]] virtual Result<std::string> audit_findings(const FindingFilter &filter) = 0; // an array
	[[nodiscard]] virtual Result<std::string> policy_telemetry() = 0;                          // an array
	[[nodiscard]] virtual Result<std::string> sysdump() = 0; // a tar.gz file

	[[nodiscard]] Result<std::string> stats()
	{
		return stats_object().transform(
			[](const auto &object) { return boost::json::serialize(object); });
	}
};

void add_status_routes(Routes &routes, Services &services, Reports &reports);
// Handles GET /audit/findings, for all nodes or for this one.
[[nodiscard]] Response audit_findings(Services &services, Reports &reports, const Call &call, bool is_of_all);

} // namespace neuwerk::api
