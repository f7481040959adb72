// How long a member has heard of no leader, and when it asks for help: others may have renewed the CA without
// it, or be led by a node that it has never heard of.
#pragma once

#include "base/clock.h"

#include <algorithm>
#include <chrono>
#include <optional>

namespace neuwerk::cluster {

// An election takes a second; a majority that is gone answers no join either.
inline constexpr Duration leader_silence_first = std::chrono::seconds(30);
inline constexpr Duration leader_silence_longest = std::chrono::minutes(8); // pauses double up to it

class LeaderSilence {
public:
	explicit LeaderSilence(Duration first = leader_silence_first) : first_(first) {}

	// True once after each pause.
	[[nodiscard]] bool asks_for_help(bool hears_leader, Instant now)
	{
		if (hears_leader || !since_) {
			since_ = now;
			pause_ = first_;
			return false;
		}
		if (now - *since_ < pause_)
			return false;
		since_ = now;
		pause_ = std::min(2 * pause_, leader_silence_longest);
		return true;
	}

private:
	const Duration first_;
	std::optional<Instant> since_;
	Duration pause_ = first_;
};

} // namespace neuwerk::cluster
