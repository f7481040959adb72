// Sends periodic status snapshots as server-sent events. A subscriber gets only the newest one.
#pragma once

#include "api/http/http.h"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace neuwerk::api {

inline constexpr std::chrono::milliseconds snapshot_interval{1000};

class SnapshotStream;

// Safe from every thread. The server limits the number of streams.
class SnapshotFeed {
public:
	// `render` returns a snapshot as one line. It runs on the feed's thread while there are subscribers,
	// and may block.
	explicit SnapshotFeed(std::function<std::string()> render,
			      std::chrono::milliseconds interval = snapshot_interval);
	~SnapshotFeed(); // waits for the snapshot in progress

	// The first snapshot is sent at once.
	[[nodiscard]] std::shared_ptr<StreamSource> watch();

private:
	void run(const std::stop_token &stop);

	const std::function<std::string()> render_;
	const std::chrono::milliseconds interval_;
	std::mutex mutex_;
	std::condition_variable_any changed_;
	std::vector<std::weak_ptr<SnapshotStream>> streams_;
	bool has_new_ = false;
	std::jthread thread_; // last: it uses the others
};

} // namespace neuwerk::api
