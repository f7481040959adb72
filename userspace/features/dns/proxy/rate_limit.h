// Limits the query rate with a token bucket for each client. A secret hash maps clients to 65,536 buckets.
#pragma once

#include "base/clock.h"
#include "base/ip.h"
#include "path/grant.h"

#include <bit>
#include <vector>

namespace neuwerk::names {

class RateLimit {
public:
	// The burst is twice the rate. 0 means no limit.
	RateLimit(std::uint32_t per_second, std::uint64_t seed)
	    : interval_(per_second ? Duration(std::chrono::seconds(1)) / per_second : Duration()),
	      seed_(seed), full_at_(per_second ? bucket_count : 0)
	{
	}

	[[nodiscard]] bool admits(const Address &client, Instant now)
	{
		if (full_at_.empty())
			return true;
		const auto words = std::bit_cast<std::array<std::uint64_t, 2>>(client);
		Instant &full_at =
			full_at_[nw_grant_mix(nw_grant_mix(seed_, words[0]), words[1]) % bucket_count];
		const Instant later = std::max(full_at, now) + interval_;
		if (later > now + std::chrono::seconds(2))
			return false;
		full_at = later;
		return true;
	}

private:
	static constexpr std::size_t bucket_count = 1 << 16;

	Duration interval_;
	std::uint64_t seed_;
	std::vector<Instant> full_at_;
};

} // namespace neuwerk::names
