// Events of the fabrics as server-sent events. Who does not keep up loses some, and is told how many.
#pragma once

#include "api/http/http.h"

#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread.
class EventFeed {
public:
	static constexpr std::size_t queue_limit_bytes = 1 << 20;

	[[nodiscard]] std::shared_ptr<api::StreamSource> watch();
	void publish(const std::function<std::string()> &json); // not called while nobody watches

private:
	class Stream;
	std::mutex mutex_;
	std::vector<std::weak_ptr<Stream>> streams_;
};

} // namespace neuwerk::daemon
