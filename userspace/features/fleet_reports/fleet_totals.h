// Adds what the data planes have reported to the responses of a control plane.
#pragma once

#include "api/handling/diagnostics_query.h"
#include "controller/modes/distribution/distribution_routes.h"
#include "telemetry/findings/observe.h"

#include <boost/json/object.hpp>

namespace neuwerk::daemon {

// Each object answers one request. Every function that takes a `body` also names the nodes that are missing.
class FleetTotals {
public:
	static constexpr std::size_t error_limit_count = 100; // named in a response

	explicit FleetTotals(GatheredFleet all);

	[[nodiscard]] std::vector<observe::Finding> findings(const api::FindingFilter &filter); // not merged
	void add_findings(boost::json::object &body, const api::FindingFilter &filter);
	void add_threats(boost::json::object &body, const api::ThreatQuery &query);
	void add_group_hits(boost::json::object &body);
	void add_counters(boost::json::object &body) const;
	void add_stats(boost::json::object &body) const;

private:
	[[nodiscard]] boost::json::array items_of(const std::string &node_id, const v1::PackedItems &items);
	[[nodiscard]] dataplane::VerdictCounts verdicts() const;
	void add_coverage(boost::json::object &body) const;

	const GatheredFleet all_;
	std::vector<const v1::Observations *> latest_; // one for each node that has reported
	std::map<std::string, std::string> errors_;    // by node id
	std::size_t queried_count_ = 0, responded_count_ = 0;
	std::uint64_t active_flows_ = 0;
};

} // namespace neuwerk::daemon
