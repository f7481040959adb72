// Whether the disk under the log is too slow to lead from it (spec/cluster.md F37).
#pragma once

#include "base/clock.h"

#include <chrono>
#include <cstdint>

namespace neuwerk::consensus {

// Slow: in each of so many periods in a row more than one turn in a hundred (so, its 99th percentile) took
// longer than a heartbeat to be durable. Only turns that wrote count; a period without one says nothing.
class DiskPace {
public:
	static constexpr Duration period = std::chrono::seconds(1);
	static constexpr int slow_period_count = 10;
	static constexpr std::uint32_t turns_per_slow_one = 100;

	explicit DiskPace(Duration heartbeat) : heartbeat_(heartbeat) {}

	void add(Duration took, Instant now)
	{
		if (now - begin_ >= period)
			close(now);
		turns_++;
		if (took > heartbeat_)
			slow_turns_++;
	}
	[[nodiscard]] bool is_slow() const
	{
		return slow_periods_ >= slow_period_count;
	}

private:
	void close(Instant now)
	{
		const bool was_slow = slow_turns_ * turns_per_slow_one > turns_;
		slow_periods_ = was_slow ? slow_periods_ + 1 : 0;
		begin_ = now;
		turns_ = slow_turns_ = 0;
	}

	const Duration heartbeat_;
	Instant begin_{};
	std::uint32_t turns_ = 0, slow_turns_ = 0;
	int slow_periods_ = 0;
};

} // namespace neuwerk::consensus
