// Tracks the startup tasks that have failed, with the reason and the backoff of each.
#pragma once

#include "base/clock.h"
#include "base/result.h"

#include <chrono>
#include <map>
#include <mutex>
#include <string>

namespace neuwerk::daemon {

// Safe from every thread.
class PendingTasks {
public:
	static constexpr Duration first_pause = std::chrono::milliseconds(200); // doubles up to the longest
	static constexpr Duration longest_pause = std::chrono::seconds(10);

	// Returns the pause before the next attempt. Logs each reason once.
	[[nodiscard]] Duration failed(const std::string &task, const std::string &why);
	void done(const std::string &task);
	void report(const std::string &task, const Result<> &outcome); // calls failed() or done()

	// Returns "API: http bind 10.0.0.1:8443: Address already in use; audit: …", or "" if no task is
	// pending.
	[[nodiscard]] std::string summary() const;

private:
	struct Task {
		std::string why;
		Duration pause = first_pause;
	};
	mutable std::mutex mutex_;
	std::map<std::string, Task> tasks_;
};

} // namespace neuwerk::daemon
