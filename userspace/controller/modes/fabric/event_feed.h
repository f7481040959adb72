// Publishes fabric events as server-sent events. A slow subscriber loses events and receives their count.
#pragma once

#include "api/http/http.h"
#include "base/broadcast.h"
#include "cluster/fabric/types.h"

namespace neuwerk::daemon {

// Safe from every thread.
class EventFeed {
public:
	static constexpr std::size_t queue_limit_bytes = 1 << 20;

	[[nodiscard]] std::shared_ptr<api::StreamSource> subscribe();
	void publish(const std::string &fabric, const fabric::Event &event);

private:
	class Stream;
	Broadcast<std::string> frames_{{.queue_limit = queue_limit_bytes,
					.overflow = Overflow::drop_newest,
					.size_of = [](const std::string &frame) { return frame.size(); }}};
};

} // namespace neuwerk::daemon
