// Delays the start of a member until it has the entries that were committed while it was down.
#pragma once

#include "base/clock.h"

#include <functional>
#include <future>

namespace neuwerk::daemon {

// After this timeout the node serves its local records, so that a full disk cannot keep the API closed.
inline constexpr Duration catch_up_timeout = std::chrono::seconds(30);

struct CatchUp {
	// Starts a read barrier. The result is false after its timeout.
	std::function<std::future<bool>()> ask;
	std::function<bool()> knows_leader;
	std::function<bool(Duration)> wait; // false: the process stops
	std::function<Instant()> now;
	Duration leader_timeout; // The wait ends after this long without a leader.
};

void catch_up(const CatchUp &steps);

} // namespace neuwerk::daemon
