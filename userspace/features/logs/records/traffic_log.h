// Turns the poller's events, the denial counts and the open flows into records.
#pragma once

#include "dataplane/events/events.h"
#include "telemetry/traffic/denial_merger.h"
#include "features/logs/records/flow_meter.h"
#include "features/logs/records/router.h"

namespace neuwerk::logs {

// Logs a denied connection or request. The event already has the names of its group and rule.
void log_tls_denial(Router &router, const dataplane::TrafficEvent &event);

// Each of the three functions may have its own thread, and on_batch() several.
class TrafficLog {
public:
	// `add_names` sets the group name, the rule name and the hostname.
	TrafficLog(Router &router, std::function<void(dataplane::TrafficEvent &)> add_names);

	void on_batch(const v1::EventBatch &batch);
	void end_denial_round(std::uint64_t overflow_packets);
	void on_open_flow(const v1::Flow &flow, std::chrono::milliseconds active_timeout);

	telemetry::DenialMerger denials;
	FlowMeter meter;
	// Returns the index of the data port through which a packet leaves.
	std::function<std::uint32_t(const Endpoint &source, const Endpoint &destination,
				    std::uint8_t protocol, bool is_inside)>
		ifindex_of = [](const Endpoint &, const Endpoint &, std::uint8_t, bool) { return 0U; };
	// Older samples of denials come from a backlog, and aggregates have covered their packets.
	std::uint64_t samples_since_ns = 0;

private:
	[[nodiscard]] v1::Event named_message(dataplane::TrafficEvent event) const;
	void export_flow(const dataplane::EventRecord &record, const model::FlowDetails &details,
			 std::int64_t time_ms);
	[[nodiscard]] FlowReading with_ports(FlowReading flow, bool is_internal) const;
	void log_throttled(const dataplane::TrafficEvent &throttled, std::int64_t time_ms);
	void log_flow_end(dataplane::TrafficEvent ended, std::string server_name, std::int64_t time_ms);

	Router &router_;
	const std::function<void(dataplane::TrafficEvent &)> add_names_;
};

} // namespace neuwerk::logs
