// Selects the latest report of each data plane, and sums their counters.
#pragma once

#include "api/handling/peers.h"
#include "controller/modes/distribution/distribution_routes.h"

#include <boost/json/object.hpp>

namespace neuwerk::daemon {

// Each object answers one request. Every function that takes a `body` also names the nodes that are missing.
class FleetTotals {
public:
	explicit FleetTotals(GatheredFleet all);

	[[nodiscard]] std::vector<api::NodeReport> reports(distribution::ObservedPart part) const;
	void add_counters(boost::json::object &body) const;
	void add_stats(boost::json::object &body) const;

private:
	[[nodiscard]] dataplane::VerdictCounts verdicts() const;
	void add_coverage(boost::json::object &body) const;

	const GatheredFleet all_;
	std::vector<api::NodeReport> nodes_;                     // without items
	std::map<std::string, const v1::Observations *> latest_; // of each node that has reported, by id
	std::uint64_t active_flows_ = 0;
};

} // namespace neuwerk::daemon
