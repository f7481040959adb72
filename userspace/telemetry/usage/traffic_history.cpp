// Sums counts into buckets of time, and forgets the buckets that leave their range.
#include "telemetry/usage/traffic_history.h"

#include <algorithm>

namespace neuwerk::usage {

namespace {

std::int64_t step_start(std::int64_t time_s, std::int64_t step_s)
{
	return time_s - time_s % step_s;
}

// Buckets lie in the future after the clock was set back.
void keep_between(auto &buckets, std::int64_t first_s, std::int64_t last_s)
{
	buckets.erase(buckets.begin(), buckets.lower_bound(first_s));
	buckets.erase(buckets.upper_bound(last_s), buckets.end());
}

// A counter restarts at zero when its map is replaced.
std::uint64_t increase(std::uint64_t before, std::uint64_t now)
{
	return now >= before ? now - before : now;
}

void keep_most_frequent(Ranking::Counts &counts)
{
	const Ranking::Top top = Ranking::top_of(counts, Ranking::kept_count);
	counts = Ranking::Counts(top.begin(), top.end());
}

} // namespace

bool TrafficHistory::is_sample_due(std::int64_t now_s) const
{
	const std::scoped_lock lock(mutex_);
	return step_start(now_s, ranges[0].step_s) != step_start(sampled_s_, ranges[0].step_s);
}

void TrafficHistory::sample(const TrafficCounts &totals, std::int64_t now_s)
{
	const std::scoped_lock lock(mutex_);
	for (std::size_t range = 0; totals_ && range < ranges.size(); range++) {
		TrafficCounts &step = steps_[range][step_start(sampled_s_, ranges[range].step_s)];
		for (std::size_t verdict = 0; verdict < step.packets.size(); verdict++)
			step.packets[verdict] += increase(totals_->packets[verdict], totals.packets[verdict]);
		step.allowed_bytes += increase(totals_->allowed_bytes, totals.allowed_bytes);
		step.new_flows += increase(totals_->new_flows, totals.new_flows);
		step.denied_queries += increase(totals_->denied_queries, totals.denied_queries);
		keep_between(steps_[range], now_s - ranges[range].length_s, now_s);
	}
	totals_ = totals;
	sampled_s_ = now_s;
}

TrafficHistory::Steps TrafficHistory::steps(std::size_t range, std::int64_t since_s) const
{
	const std::scoped_lock lock(mutex_);
	Steps finished(steps_.at(range).upper_bound(since_s), steps_.at(range).end());
	finished.erase(step_start(sampled_s_, ranges.at(range).step_s));
	return finished;
}

void Ranking::add(const std::string &name, std::uint64_t count, std::int64_t now_s)
{
	const std::scoped_lock lock(mutex_);
	for (Buckets *buckets : {&minutes_, &hours_}) {
		const std::int64_t start_s = step_start(now_s, buckets->step_s);
		const auto [bucket, is_new] = buckets->by_start.try_emplace(start_s);
		if (is_new && bucket != buckets->by_start.begin())
			keep_most_frequent(std::prev(bucket)->second);
		if (is_new)
			keep_between(buckets->by_start, start_s - buckets->length_s, start_s);
		bucket->second[name] += count;
		if (bucket->second.size() >= bucket_limit_count)
			keep_most_frequent(bucket->second);
	}
}

Ranking::Top Ranking::top(const Range &range, std::int64_t now_s) const
{
	const std::scoped_lock lock(mutex_);
	const Buckets &buckets = range.length_s <= minutes_.length_s ? minutes_ : hours_;
	Counts sum;
	for (const auto &[start_s, counts] : buckets.by_start)
		if (start_s + buckets.step_s > now_s - range.length_s && start_s <= now_s)
			for (const auto &[name, count] : counts)
				sum[name] += count;
	return top_of(sum, kept_count);
}

Ranking::Top Ranking::top_of(const Counts &counts, std::size_t limit)
{
	Top top(std::min(limit, counts.size()));
	std::partial_sort_copy(counts.begin(), counts.end(), top.begin(), top.end(),
			       [](const auto &a, const auto &b) {
				       return a.second != b.second ? a.second > b.second : a.first < b.first;
			       });
	return top;
}

} // namespace neuwerk::usage
