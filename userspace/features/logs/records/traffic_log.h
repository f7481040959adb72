// Turns the records of flows and denials into log records.
#pragma once

#include "features/logs/records/flow_meter.h"
#include "features/logs/records/router.h"
#include "telemetry/events/hostname.h"

namespace neuwerk::logs {

// Safe from every thread.
class TrafficLog {
public:
	// It infers the hostname of a connection from DNS answers.
	using NameFor = std::function<telemetry::Hostname(const dataplane::TrafficEvent &)>;
	TrafficLog(Router &router, NameFor name_for);

	void on_flow(const telemetry::FlowChange &change);
	void on_denial(const telemetry::DenialRecord &denial);
	void on_open_flow(const telemetry::FlowRecord &flow, std::chrono::milliseconds active_timeout);

	FlowMeter meter;
	// Gives the event of an outbound flow the rule that allows this name.
	std::function<void(dataplane::TrafficEvent &, std::string_view name)> set_rule =
		[](dataplane::TrafficEvent &, std::string_view) {};
	// Returns the Kubernetes pod or node that had a client's address at that time, or "".
	std::function<std::string(const Address &, Instant)> workload_of = [](const Address &, Instant) {
		return std::string();
	};
	// Returns the index of the data port through which a packet leaves.
	std::function<std::uint32_t(const Endpoint &source, const Endpoint &destination,
				    std::uint8_t protocol, bool is_inside)>
		ifindex_of = [](const Endpoint &, const Endpoint &, std::uint8_t, bool) { return 0U; };

private:
	[[nodiscard]] FlowReading with_ports(const telemetry::FlowRecord &flow) const;
	[[nodiscard]] telemetry::Hostname name_of(const dataplane::TrafficEvent &event) const;
	void log_flow_end(dataplane::TrafficEvent ended);

	Router &router_;
	const NameFor name_for_;
};

} // namespace neuwerk::logs
