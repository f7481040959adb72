// Reports who uses the flow table, the external ports and the slow path, and who is throttled.
#pragma once

#include "controller/component/component.h"

#include "neuwerk/v1/dataplane.pb.h"

#include <boost/json/object.hpp>

namespace neuwerk::daemon {

class Generations;

// Admission counts these flows as one group.
inline constexpr const char *shared_group_name = "(inbound and DNS targets)";

class AdmissionReport {
public:
	using GroupName = std::function<std::string(std::uint32_t group)>;
	// `status` must outlive the report.
	AdmissionReport(const v1::AdmissionStatus &status, GroupName group_name);
	AdmissionReport(const v1::AdmissionStatus &status, const Generations &generations);

	// The check only warns, so that one client cannot take the node out of a load balancer.
	[[nodiscard]] Check check() const;
	[[nodiscard]] boost::json::object to_json() const;
	[[nodiscard]] std::string to_metrics() const;

private:
	const v1::AdmissionStatus &status_;
	GroupName group_name_;
};

// Returns the log line for an event of the kind `throttled`.
[[nodiscard]] std::string throttle_warning(const v1::Event &event);

} // namespace neuwerk::daemon
