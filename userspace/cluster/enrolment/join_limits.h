// Protects the join listener against floods and replays, with a token bucket per source address and a nonce
// cache. Both are bounded. Not thread-safe. The caller supplies the time.
#pragma once

#include "base/clock.h"

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

namespace neuwerk::cluster {

// Each source may send 5 requests per second, in bursts of 20.
inline constexpr double join_rate_per_s = 5;
inline constexpr double join_burst_count = 20;
// The maximum number of tracked sources. Beyond it, the least recently seen source is evicted and regains its
// burst. A flood could get the same from fresh addresses anyway.
inline constexpr std::size_t join_source_limit_count = 4096;

class JoinRateLimit {
public:
	// Counts a request from `source`, and returns whether it may be processed.
	[[nodiscard]] bool admit(std::string_view source, Instant now);
	[[nodiscard]] std::size_t source_count() const
	{
		return sources_.size();
	}

private:
	struct Source {
		std::string address;
		double tokens;
		Instant seen;
	};
	std::list<Source> by_silence_;                                              // longest silent first
	std::unordered_map<std::string_view, std::list<Source>::iterator> sources_; // keys live in the list
};

// A nonce is kept for twice the timestamp window, so a request expires before its nonce is dropped.
inline constexpr std::int64_t nonce_memory_ms = 600'000;
// Only requests with a valid HMAC add a nonce, so filling the cache requires the token.
inline constexpr std::size_t nonce_limit_count = 65'536;

class NonceMemory {
public:
	enum class Outcome { fresh, seen, full };
	// Records the nonce if it is fresh. `now_ms` is monotonic.
	[[nodiscard]] Outcome take(std::string_view nonce, std::int64_t now_ms);

private:
	std::unordered_map<std::string, std::int64_t> taken_ms_;
	std::multimap<std::int64_t, std::string> by_time_;
};

} // namespace neuwerk::cluster
