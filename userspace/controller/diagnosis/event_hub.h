// Delivers the poller's events to subscribers, and reports dropped events in the field `lost`.
#pragma once

#include "base/broadcast.h"
#include "neuwerk/v1/dataplane.pb.h"

namespace neuwerk::daemon {

// The loss count includes the events that were lost between the poller and neuwerkd.
class EventHub : public Broadcast<v1::Event> {
public:
	static constexpr std::size_t queue_limit_count = 4096;

	EventHub()
	    : Broadcast({.queue_limit = queue_limit_count,
			 .overflow = Overflow::drop_newest,
			 .loss_of = [](const v1::Event &event) { return 1 + event.lost(); },
			 .report_loss = [](v1::Event &event,
					   std::uint64_t lost) { event.set_lost(event.lost() + lost); }})
	{
	}
};

} // namespace neuwerk::daemon
