// Keeps the recent packet counts by verdict, and the most denied destinations and clients, in memory.
#pragma once

#include "abi/verdict.h"

#include <array>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace neuwerk::usage {

struct Range {
	std::string_view name;
	std::int64_t length_s, step_s;
};
inline constexpr std::array<Range, 3> ranges{{{"15m", 900, 5}, {"1h", 3600, 30}, {"24h", 86'400, 300}}};

struct TrafficCounts {
	std::array<std::uint64_t, NW_VERDICT_COUNT> packets{};
	std::uint64_t allowed_bytes = 0, new_flows = 0, denied_queries = 0;
};

// Safe from every thread. All times are Unix time, and steps begin at the same times on every node.
class TrafficHistory {
public:
	using Steps = std::map<std::int64_t, TrafficCounts>; // by their start

	[[nodiscard]] bool is_sample_due(std::int64_t now_s) const;
	// Takes the current values of the counters.
	void sample(const TrafficCounts &totals, std::int64_t now_s);
	// Returns the finished steps of ranges[range] that began after `since_s`.
	[[nodiscard]] Steps steps(std::size_t range, std::int64_t since_s) const;

private:
	mutable std::mutex mutex_;
	std::array<Steps, ranges.size()> steps_;
	std::optional<TrafficCounts> totals_;
	std::int64_t sampled_s_ = 0;
};

// Finds the most frequent names of the last 24 hours. Safe from every thread.
class Ranking {
public:
	// A bucket is cut to its most frequent names when it is full, and when its time has passed.
	static constexpr std::size_t bucket_limit_count = 2048, kept_count = 100;
	using Counts = std::unordered_map<std::string, std::uint64_t>;
	using Top = std::vector<std::pair<std::string, std::uint64_t>>; // largest first

	void add(const std::string &name, std::uint64_t count, std::int64_t now_s);
	// Rounds the start of the range down to a minute, or to an hour if it is longer than one.
	[[nodiscard]] Top top(const Range &range, std::int64_t now_s) const;
	[[nodiscard]] static Top top_of(const Counts &counts, std::size_t limit);

private:
	struct Buckets {
		std::int64_t length_s, step_s;
		std::map<std::int64_t, Counts> by_start = {};
	};
	mutable std::mutex mutex_;
	Buckets minutes_{3600, 60}, hours_{86'400, 3600};
};

} // namespace neuwerk::usage
