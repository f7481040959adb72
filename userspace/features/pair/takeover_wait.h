// Bounds the time for which a node waits for the state of its peer.
#pragma once

#include "base/clock.h"

#include <cstdint>

namespace neuwerk::daemon {

class TakeoverWait {
public:
	// A switch port may need 30 s before it forwards.
	static constexpr Duration link_timeout = std::chrono::seconds(30),
				  restart_timeout = std::chrono::seconds(5);
	static constexpr Duration total_limit = std::chrono::minutes(2);

	void start(Instant now, Duration timeout)
	{
		started_ = last_progress_ = now;
		timeout_ = timeout;
		is_waiting_ = true;
	}
	// The timeout restarts whenever `progress` changes.
	void update(Instant now, bool has_state, std::uint64_t progress)
	{
		if (progress != progress_)
			last_progress_ = now;
		progress_ = progress;
		if (has_state || now - last_progress_ >= timeout_ || now - started_ >= total_limit)
			is_waiting_ = false;
	}
	[[nodiscard]] bool is_waiting() const
	{
		return is_waiting_;
	}

private:
	Instant started_, last_progress_;
	Duration timeout_{};
	std::uint64_t progress_ = 0;
	bool is_waiting_ = false;
};

} // namespace neuwerk::daemon
