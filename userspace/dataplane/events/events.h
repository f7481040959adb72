// The front door of dataplane/events/: an event as bytes among many, and as a message of its own.
//
// A message costs more than the flow that it tells of. So the poller sends batches of bytes, and neuwerkd
// spells out only what somebody reads.
#pragma once

#include "abi/denial.h"
#include "abi/event.h"
#include "base/ip.h"
#include "policy/model/flow_details.h"
#include "neuwerk/v1/dataplane.pb.h"

#include <cstdint>
#include <functional>
#include <string>

namespace neuwerk::dataplane {

// As it lies in EventBatch.records.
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
[[nodiscard]] v1::Event event_of(const EventRecord &record, const model::FlowDetails &details);

enum class FlowEvents {
	each,
	counted, // one stands for all of its kind, protocol, rule and reason in the batch
};
using TakeEvent = std::function<void(v1::Event event, std::uint64_t count)>;
// The start of a flow to a watched destination is never counted together with others.
using IsWatched = std::function<bool(const Address &destination)>;
void unpack(const v1::EventBatch &batch, FlowEvents flow_events, const TakeEvent &take,
	    const IsWatched &is_watched = {});

// Describes the packets that XDP counted in one entry. The event has no time, group name or rule name.
[[nodiscard]] v1::Event event_of(const nw_denial &denial);

} // namespace neuwerk::dataplane
