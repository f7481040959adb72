// Implements the token buckets and the nonce cache.
#include "cluster/enrolment/join_limits.h"

#include <algorithm>

namespace neuwerk::cluster {

bool JoinRateLimit::admit(std::string_view source, Instant now)
{
	const auto found = sources_.find(source);
	if (found == sources_.end()) {
		if (sources_.size() == join_source_limit_count) {
			sources_.erase(by_silence_.front().address);
			by_silence_.pop_front();
		}
		by_silence_.push_back({std::string(source), join_burst_count - 1, now});
		sources_.emplace(by_silence_.back().address, std::prev(by_silence_.end()));
		return true;
	}
	const auto entry = found->second;
	const double passed_s = std::chrono::duration<double>(now - entry->seen).count();
	entry->tokens = std::min(join_burst_count, entry->tokens + passed_s * join_rate_per_s);
	entry->seen = now;
	by_silence_.splice(by_silence_.end(), by_silence_, entry);
	if (entry->tokens < 1)
		return false;
	entry->tokens -= 1;
	return true;
}

NonceMemory::Outcome NonceMemory::take(std::string_view nonce, std::int64_t now_ms)
{
	while (!by_time_.empty() && by_time_.begin()->first + nonce_memory_ms < now_ms) {
		taken_ms_.erase(by_time_.begin()->second);
		by_time_.erase(by_time_.begin());
	}
	if (taken_ms_.contains(std::string(nonce)))
		return Outcome::seen;
	if (taken_ms_.size() == nonce_limit_count)
		return Outcome::full;
	taken_ms_.emplace(nonce, now_ms);
	by_time_.emplace(now_ms, nonce);
	return Outcome::fresh;
}

} // namespace neuwerk::cluster
