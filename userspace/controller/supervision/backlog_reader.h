// Publishes the event backlog of the poller or the proxy, from the position that the last neuwerkd reached.
#pragma once

#include "base/files.h"
#include "controller/supervision/poller_client.h"
#include "telemetry/events/event_feed.h"

namespace neuwerk::daemon {

// Returns null if BacklogBatch has no subscriber. The reader has its own thread, so a slow subscriber does
// not delay live events. The position advances after each delivery: destroy the reader before the
// subscriptions.
[[nodiscard]] std::unique_ptr<PollerClient> read_backlog(const std::string &socket,
							 telemetry::EventFeed &events, Files &files);

} // namespace neuwerk::daemon
