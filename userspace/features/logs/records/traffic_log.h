// Turns the records of flows and denials into log records.
#pragma once

#include "features/logs/records/flow_meter.h"
#include "features/logs/records/router.h"

namespace neuwerk::logs {

// Safe from every thread.
class TrafficLog {
public:
	// `name_of` returns the hostname that last resolved to an address.
	TrafficLog(Router &router, std::function<std::string(const Address &)> name_of);

	void on_flow(const telemetry::FlowChange &change);
	void on_denial(const telemetry::DenialRecord &denial);
	void on_open_flow(const telemetry::FlowRecord &flow, std::chrono::milliseconds active_timeout);

	FlowMeter meter;
	// Returns the index of the data port through which a packet leaves.
	std::function<std::uint32_t(const Endpoint &source, const Endpoint &destination,
				    std::uint8_t protocol, bool is_inside)>
		ifindex_of = [](const Endpoint &, const Endpoint &, std::uint8_t, bool) { return 0U; };

private:
	[[nodiscard]] FlowReading with_ports(const telemetry::FlowRecord &flow) const;
	void log_flow_end(dataplane::TrafficEvent ended);

	Router &router_;
	const std::function<std::string(const Address &)> name_of_;
};

} // namespace neuwerk::logs
