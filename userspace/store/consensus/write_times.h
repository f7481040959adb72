// How long writes of the log took until they were durable, as a histogram.
#pragma once

#include "base/clock.h"

#include <array>
#include <cstdint>

namespace neuwerk::consensus {

struct WriteTimes {
	static constexpr std::array<double, 12> bounds_s = {0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025,
							    0.05,   0.1,   0.25,   0.5,   1,    2.5};
	std::array<std::uint64_t, bounds_s.size()> at_most{}; // cumulative
	std::uint64_t count = 0;
	double sum_s = 0;

	void add(Duration took)
	{
		const double took_s = std::chrono::duration<double>(took).count();
		for (std::size_t i = 0; i < bounds_s.size(); i++)
			at_most[i] += took_s <= bounds_s[i] ? 1 : 0;
		count++;
		sum_s += took_s;
	}
};

} // namespace neuwerk::consensus
