// Detects a policy revision that other members have and that is overdue on this node.
#pragma once

#include "base/clock.h"

#include <algorithm>
#include <cstdint>

namespace neuwerk::daemon {

// Every write causes a brief lag, so only a lasting one is reported. Not thread-safe.
class PolicyLag {
public:
	// Call it periodically with this node's revision and the newest of any peer. Returns the revision
	// that has been missing for longer than `timeout`, or 0.
	[[nodiscard]] std::uint64_t compare(std::uint64_t own, std::uint64_t newest, Instant now,
					    Duration timeout)
	{
		if (own >= std::min(awaited_, newest)) { // it has arrived, or no peer has it any more
			awaited_ = newest;
			since_ = now;
		}
		return own < newest && now - since_ > timeout ? newest : 0;
	}

private:
	std::uint64_t awaited_ = 0;
	Instant since_{};
};

} // namespace neuwerk::daemon
