// Denied packets since a change of the policy, beside what the hour before it lets expect.
#pragma once

#include "base/clock.h"

#include <cstdint>
#include <deque>
#include <optional>

namespace neuwerk::distribution {

// `total` is a counter of denied packets.
class DenialMeter {
public:
	static constexpr Duration sample_period = std::chrono::minutes(1);
	static constexpr std::size_t sample_count = 61;

	[[nodiscard]] bool wants_sample(Instant now) const
	{
		return !samples_.empty() && now - samples_.back().time >= sample_period;
	}
	void sample(Instant now, std::uint64_t total)
	{
		samples_.push_back({now, total});
		if (samples_.size() > sample_count)
			samples_.pop_front();
	}
	// The first change has no time before it: the policy of the boot says nothing.
	void changed(Instant now, std::uint64_t total)
	{
		if (samples_.empty())
			sample(now, total);
		first_ = samples_.front();
		change_ = {now, total};
	}

	struct Reading {
		std::uint64_t denied = 0, expected = 0;
	};
	[[nodiscard]] Reading read(Instant now, std::uint64_t total) const
	{
		if (change_.time == first_.time || total < change_.total || change_.total < first_.total)
			return {};
		const double share =
			std::chrono::duration<double>(now - change_.time) / (change_.time - first_.time);
		return {total - change_.total,
			static_cast<std::uint64_t>(static_cast<double>(change_.total - first_.total) *
						   share)};
	}

private:
	struct Sample {
		Instant time;
		std::uint64_t total = 0;
	};
	std::deque<Sample> samples_;
	Sample first_, change_;
};

} // namespace neuwerk::distribution
