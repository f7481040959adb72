// Turns the backlogs and the denial counts into typed records, once for all subscribers.
#pragma once

#include "dataplane/events/events.h"
#include "telemetry/events/event_feed.h"
#include "telemetry/traffic/denial_merger.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::telemetry {

class TrafficDecoder {
public:
	// `add_names` sets the group name and the rule name.
	TrafficDecoder(EventFeed &events, std::function<void(dataplane::TrafficEvent &)> add_names)
	    : events_(events), add_names_(std::move(add_names))
	{
	}

	// Subscribes only to the sources of those records that have a subscriber by now.
	void start(bool has_backlogs);
	// One thread passes each entry of the map `denials`, and then ends the round.
	void add_denied(const nw_denial &entry, std::uint64_t packets);
	void end_denial_round(std::uint64_t overflow_packets);

private:
	void on_batch(const v1::EventBatch &batch);
	void publish(DenialRecord::Kind kind, dataplane::TrafficEvent event, std::int64_t time_ms,
		     std::uint64_t count = 1);

	EventFeed &events_;
	const std::function<void(dataplane::TrafficEvent &)> add_names_;
	// Older samples come from a backlog, and the previous neuwerkd has counted their packets.
	const std::uint64_t since_ns_ =
		std::chrono::nanoseconds(SystemClock().now().time_since_epoch()).count();
	bool wants_denials_ = false;
	DenialMerger denials_;
	Subscriptions subscriptions_;
};

// Decodes an item of the list of open flows.
[[nodiscard]] FlowRecord record_of(const v1::Flow &flow, std::int64_t now_ms);

} // namespace neuwerk::telemetry
