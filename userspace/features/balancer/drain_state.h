// Tracks why this node is drained, and for how long. Only the operator's drain is stored.
#pragma once

#include "base/clock.h"
#include "base/files.h"

#include <mutex>

namespace neuwerk::daemon {

struct DrainReasons {
	bool by_operator = false;      // `neuwerkctl drain`
	bool by_control_plane = false; // `neuwerkctl nodes drain`
	bool by_stop = false;          // balancer.drain_on_stop_secs

	[[nodiscard]] bool any() const
	{
		return by_operator || by_control_plane || by_stop;
	}
};

// Safe from every thread.
class DrainState {
public:
	DrainState(Files &files, const Clock &clock, const std::string &state_directory);

	void restore();
	// The change is on disk before it takes effect. After an error, nothing has changed.
	[[nodiscard]] Result<> set_by_operator(bool is_drained);
	void set_by_control_plane(bool is_drained);
	void set_by_stop();

	[[nodiscard]] DrainReasons reasons() const;
	// Returns the time since the first of the current reasons, or since the start of neuwerkd.
	[[nodiscard]] Duration elapsed() const;

private:
	[[nodiscard]] Result<> store(bool is_drained);
	void set(bool DrainReasons::*reason, bool value);

	Files &files_;
	const Clock &clock_;
	const std::string path_;
	std::mutex file_mutex_; // A slow disk must not block the readers.
	mutable std::mutex mutex_;
	DrainReasons reasons_;
	Instant since_;
};

} // namespace neuwerk::daemon
