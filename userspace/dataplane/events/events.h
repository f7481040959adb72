// Encodes and decodes batches of binary event records.
//
// Building a protobuf message costs more than creating the flow that it describes. So the poller sends binary
// records, and neuwerkd formats only the events that have a reader.
#pragma once

#include "abi/denial.h"
#include "abi/event.h"
#include "base/clock.h"
#include "dataplane/events/traffic_event.h"
#include "policy/model/flow_details.h"
#include "neuwerk/v1/dataplane.pb.h"

#include <cstdint>
#include <functional>
#include <string>

namespace neuwerk::dataplane {

// EventBatch.records holds these bytes.
struct EventRecord {
	nw_event event;
	std::uint64_t packets_out = 0, bytes_out = 0, packets_in = 0, bytes_in = 0; // with flow_ended
};
static_assert(sizeof(EventRecord) == 96, "another release may read it");

// With tls_denied, a line feed and the detail may follow the server name.
void append(v1::EventBatch &batch, const EventRecord &record, const std::string &server_name = {},
	    const model::FlowDetails &details = {});

// The details are zero if an older poller sent the batch.
using TakeRecord = std::function<void(const EventRecord &, const model::FlowDetails &)>;
void for_each_record(const v1::EventBatch &batch, const TakeRecord &take);
// The event has no time, group name or rule name.
[[nodiscard]] TrafficEvent event_of(const EventRecord &record, const model::FlowDetails &details);

// Converts CLOCK_MONOTONIC to Unix time.
class EventClock {
public:
	[[nodiscard]] std::int64_t unix_ms_of(const nw_event &event) const
	{
		return (offset_.count() + static_cast<std::int64_t>(event.time_ns)) / 1'000'000;
	}

private:
	const std::chrono::nanoseconds offset_ =
		std::chrono::system_clock::now().time_since_epoch() - SystemClock().now().time_since_epoch();
};

enum class FlowEvents {
	each,
	counted, // One event represents all flows of its kind, protocol, rule and reason in the batch.
};
using TakeEvent = std::function<void(TrafficEvent event, std::uint64_t count)>;
// The start of a flow to a watched destination is never counted together with others.
using IsWatched = std::function<bool(const Address &destination)>;
void for_each_event(const v1::EventBatch &batch, FlowEvents flow_events, const TakeEvent &take,
		    const IsWatched &is_watched = {});
// Does the same, and formats each event as a message.
using TakeMessage = std::function<void(v1::Event message, std::uint64_t count)>;
void unpack(const v1::EventBatch &batch, FlowEvents flow_events, const TakeMessage &take);

// Describes the packets that XDP counted in one entry. The event has no time, group name or rule name.
[[nodiscard]] TrafficEvent event_of(const nw_denial &denial);

} // namespace neuwerk::dataplane
