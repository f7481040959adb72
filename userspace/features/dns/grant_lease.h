// Tells the poller for how long this node surely has the grants of the other gateways. After that time the
// poller drops instead of rejecting, so a client repeats a first packet whose grant is only late.
//
// The lease ends by itself while neuwerkd is stopped or paused, before any member stops waiting for it.
#pragma once

#include "base/clock.h"

#include <linux/types.h>

#include <atomic>

namespace neuwerk::daemon {

// Use it from one thread at a time.
class GrantLease {
public:
	static constexpr Duration renewal_period = std::chrono::milliseconds(250),
				  lifetime = std::chrono::milliseconds(700);
	// Queued grants arrive meanwhile. It also exceeds the pause between two probes of a slow member.
	static constexpr Duration recovery_time = std::chrono::milliseconds(2500);
	static constexpr __u64 unlimited = 0, ended = 1; // values of nw_slow_path.grants_current_until_ns

	explicit GrantLease(__u64 &until_ns) : until_ns_(until_ns) {}

	// Returns whether this node, or the neuwerkd before it, depends on other gateways.
	[[nodiscard]] bool is_limited() const
	{
		return until_ns_ != unlimited;
	}
	void release()
	{
		until_ns_ = unlimited;
		renewed_ = {};
	}
	void end()
	{
		until_ns_ = ended;
		renewed_ = {};
	}
	// Another member has answered queries without waiting for this node.
	void note_miss(Instant now)
	{
		until_ns_ = ended;
		recovered_ = now + recovery_time;
	}
	// This node has adopted the grants that arrived before `current_at`.
	void renew(Instant current_at, Instant now)
	{
		if (renewed_ != Instant() && now - renewed_ > lifetime)
			note_miss(now);
		renewed_ = current_at;
		if (current_at >= recovered_)
			until_ns_ = static_cast<__u64>((current_at + lifetime).time_since_epoch() /
						       std::chrono::nanoseconds(1));
	}

private:
	std::atomic_ref<__u64> until_ns_;
	Instant renewed_, recovered_;
};

} // namespace neuwerk::daemon
