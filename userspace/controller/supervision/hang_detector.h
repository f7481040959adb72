// Decides when a process that shows no sign of life is replaced. It counts checks instead of reading a clock,
// so a pause of the whole machine ends no process.
#pragma once

#include "base/clock.h"

#include <cstdint>

namespace neuwerk::daemon {

class HangDetector {
public:
	static constexpr Duration check_period = std::chrono::seconds(5);
	static constexpr unsigned miss_limit_count = 6;
	static constexpr unsigned start_miss_limit_count = 24; // A new poller first loads all flows.

	// `restart_count` tells one process from the next. Returns true once for each hang.
	[[nodiscard]] bool has_hung(bool is_alive, std::uint64_t restart_count)
	{
		if (is_alive)
			misses_left_ = miss_limit_count;
		else if (restart_count != restart_count_ || misses_left_ == 0)
			misses_left_ = start_miss_limit_count;
		else
			misses_left_--;
		restart_count_ = restart_count;
		return misses_left_ == 0;
	}

private:
	unsigned misses_left_ = start_miss_limit_count;
	std::uint64_t restart_count_ = 0;
};

} // namespace neuwerk::daemon
