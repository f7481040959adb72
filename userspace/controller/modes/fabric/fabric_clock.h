// Provides the time by which restrictions begin and end: the median clock of this node and the members that
// it trusts.
//
// An even number of clocks has two medians. All members choose the same one, by the first rule that decides:
//
// 1. A clock that NTP has synchronised wins.
// 2. A clock that is already overruled loses.
// 3. A clock that fits the newest restriction wins, except the later clock of a member that does not trust
// this node.
// 4. The clock that has run longer without being set wins.
// 5. The earlier clock wins, because it ends no restriction early.
#pragma once

#include "cluster/fabric/types.h"
#include "neuwerk/v1/gossip.pb.h"

#include <deque>
#include <functional>
#include <mutex>
#include <set>

namespace neuwerk::daemon {

// Safe from every thread.
class FabricClock {
public:
	using Reading = v1::gossip::ClockReading;
	static constexpr std::int64_t tolerance_ms = 2000;
	static constexpr std::size_t sample_limit_count = 14;

	struct Time {
		std::int64_t now_ms;
		std::int64_t correction_ms = 0; // added to this node's clock; 0 within the tolerance
		bool has_majority = true;
	};

	explicit FabricClock(std::function<std::int64_t()> wall_ms,
			     std::function<Instant()> steady_now = std::chrono::steady_clock::now);

	[[nodiscard]] Time time() const;
	[[nodiscard]] Reading reading() const;
	// Returns how far a member's clock is ahead of this node's.
	[[nodiscard]] std::optional<std::int64_t> lead_ms_of(fabric::NodeId node) const;

	void add_sample(fabric::NodeId node, const Reading &reading, bool trusts_this_node);
	// Call it periodically with the trusted members that are up. Without any, the last samples stay
	// valid. Returns true if this node's clock was set since the last call.
	bool update(const std::set<fabric::NodeId> &up, bool is_synchronised,
		    std::int64_t newest_restriction_ms);

private:
	// Its times are relative to the steady clock, so that setting this node's clock does not move them.
	struct Sample {
		fabric::NodeId node = 0;
		Reading reading;
		bool can_follow = true;
	};
	[[nodiscard]] std::int64_t steady_ms() const;
	[[nodiscard]] Sample own_sample(std::int64_t wall_at_zero_ms) const;
	[[nodiscard]] static const Sample &preferred(const Sample &earlier, const Sample &later);

	const std::function<std::int64_t()> wall_ms_;
	const std::function<Instant()> steady_now_;
	mutable std::mutex mutex_;
	mutable Reading own_;
	std::deque<Sample> samples_; // the oldest first
};

} // namespace neuwerk::daemon
