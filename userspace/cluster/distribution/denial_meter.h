// Counts the traffic under the active policy, and compares its denials with those of the hour before it.
#pragma once

#include "cluster/distribution/protocol.h"

#include "neuwerk/v1/distribution.pb.h"

#include <deque>

namespace neuwerk::distribution {

struct Traffic {
	std::uint64_t denied_packets = 0, denied_queries = 0;
	std::uint64_t allowed = 0; // packets and DNS queries
};

// `totals` are the node's counters. A counter may restart at zero.
class DenialMeter {
public:
	static constexpr Duration interval_length = std::chrono::minutes(1);
	static constexpr Duration baseline_length = std::chrono::hours(1);
	static constexpr std::size_t interval_limit_count = 256;

	[[nodiscard]] bool wants_sample(Instant now) const;
	void sample(Instant now, const Traffic &totals);
	// The first policy of a process has no baseline, unless restore() provides one.
	void changed(Instant now, const Traffic &totals, const v1::Manifest &manifest);
	void restore(const v1::TrafficBaseline &saved); // ignores the baseline of another release

	[[nodiscard]] const v1::TrafficBaseline &baseline() const
	{
		return baseline_;
	}
	void fill(v1::Report &report) const; // as of the last sample

private:
	struct Interval {
		std::uint64_t policy_hash = 0;
		Duration length{};
		Traffic traffic = {};
	};
	void begin_interval();
	void drop_rolled_back(const v1::Manifest &next);

	std::deque<Interval> intervals_; // the last one is still growing
	Interval since_change_;
	v1::TrafficBaseline baseline_;
	Traffic totals_;
	Instant sampled_;
};

} // namespace neuwerk::distribution
