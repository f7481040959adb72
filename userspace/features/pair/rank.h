// Turns the state of a node into its VRRP priority. It does no I/O.
//
// The node with the higher priority is active. The first difference in this list decides:
//
//   1. It can serve: it has a poller, an inside network and a working uplink. In a cloud, it also has
//      the routes, or can move them.
//   2. It has a policy that the peer lacks. Between two such nodes, a change in the last seconds wins.
//      Next comes a node that has taken over from a silent peer, and has flows that the peer lacks. That
//      peer may only have been paused, and then still has its old priority.
//   3. It has the state of the pair: it is in sync, was so a moment ago, or has been serving.
//   4. It is not in maintenance.
//   5. Its faults weigh less.
//   6. It is node 1, and is active or in sync.
//
// Two nodes notice a shared fault at slightly different times. So that nothing moves, the standby loses rank
// at once and regains it late. The active node loses it late and regains it sooner.
#pragma once

#include "base/clock.h"

#include <cstdint>
#include <optional>

namespace neuwerk::daemon {

enum class PolicyLead : std::uint8_t { none, newer, just_changed };

class Rank {
public:
	static constexpr unsigned limit = 254;
	// keepalived subtracts this while neuwerkd does not answer. A healthy node then ranks between 3
	// and 4.
	static constexpr unsigned without_daemon_weight = 150;
	static constexpr unsigned cannot_serve = 1000; // as the weight of a fault
	// The standby keeps its state long enough to take over from a node that has just become unreachable.
	static constexpr Duration state_lifetime = std::chrono::seconds(8);

	struct Inputs {
		bool is_first = false, is_active = false, is_in_sync = false, is_in_maintenance = false;
		Duration lag{};                  // since the peer was heard, or last had all flows
		std::uint64_t started_count = 0; // grows with each flow that this node starts
		unsigned link_faults = 0;        // The kernel reports them at once.
		unsigned probed_faults = 0;      // Probes find them, or they end by themselves.
		PolicyLead lead = PolicyLead::none;
	};

	// Whether `higher` exceeds `lower` by more than the preference for node 1.
	[[nodiscard]] static bool differs_in_health(unsigned higher, unsigned lower)
	{
		return higher > lower + 1;
	}

	// For a node that was active before neuwerkd restarted.
	void assume_state(Instant now)
	{
		state_until_ = now + state_lifetime;
	}
	void update(const Inputs &inputs, Instant now);

	[[nodiscard]] unsigned priority() const
	{
		return priority_;
	}
	[[nodiscard]] bool has_state() const
	{
		return has_state_;
	}
	[[nodiscard]] bool can_serve() const
	{
		return link_faults_.value + probed_faults_.value < cannot_serve;
	}

private:
	// Follows a measurement once that has stayed above or below it for long enough.
	struct Delayed {
		unsigned value = 0;
		int direction = 0;
		Instant since{};
		void follow(unsigned measured, Duration increase_delay, Duration decrease_delay, Instant now);
	};
	void follow_flow_lead(const Inputs &inputs, Instant now);
	[[nodiscard]] unsigned priority_of(const Inputs &inputs) const;

	Delayed link_faults_, probed_faults_, is_in_sync_, is_serving_;
	Instant state_until_{}, standby_at_{};
	unsigned last_link_faults_ = 0, priority_ = 0;
	std::optional<std::uint64_t> started_as_standby_; // until the peer is heard after a takeover
	bool has_state_ = false, is_ahead_ = false;
};

} // namespace neuwerk::daemon
