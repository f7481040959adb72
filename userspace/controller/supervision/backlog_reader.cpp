// Connects a backlog to the event feed.
#include "controller/supervision/backlog_reader.h"

#include "controller/supervision/event_position.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

std::unique_ptr<PollerClient> read_backlog(const std::string &socket, telemetry::EventFeed &events,
					   Files &files)
{
	if (!events.has_subscriber<telemetry::BacklogBatch>()) {
		// The events from now on must not count as lost when a later neuwerkd has a subscriber.
		(void)files.remove(EventPosition::path_of(socket));
		return nullptr;
	}
	auto reader = std::make_unique<PollerClient>(socket);
	reader->watch_batches([&events](const v1::EventBatch &batch) {
		events.publish([&] { return telemetry::BacklogBatch{batch}; });
	});
	return reader;
}

} // namespace neuwerk::daemon
