// Decides when neuwerkd adds or removes floating addresses in the place of keepalived. It does no I/O.
//
//   1. The active node lacks some of them, for example after `ifdown`: add those.
//   2. This node has them although its keepalived is not the master, and the peer is active: remove them.
//      A killed keepalived leaves them behind.
//   3. No node has them: claim them, unless another machine answers ARP for them. keepalived may be stopped
//      on both nodes, and it cannot become the master while one of its interfaces does not exist. It also
//      yields to a foreign speaker on an uplink.
//   4. This node has them beside a foreign speaker, and resigns: remove them.
#pragma once

#include "base/clock.h"

#include <cstdint>

namespace neuwerk::daemon {

class AddressGuard {
public:
	enum class Action : std::uint8_t { none, add, remove, claim };

	struct Inputs {
		bool has_any = false, lacks_any = false;
		bool is_master = false;      // keepalived runs, and is the master
		bool hears_master = false;   // VRRP from another node
		bool is_peer_active = false; // as the peer reports
		bool yields_to_peer = false; // if both have the addresses, or if neither has them
		bool may_take_over = false;
		bool hears_stranger = false; // VRRP from a machine that is not the peer
		bool resigns = false;
	};

	// An action is due once its condition has held for a while, because keepalived may be about to act.
	[[nodiscard]] Action update(const Inputs &inputs, Instant now);

private:
	Action wanted_ = Action::none;
	Instant since_{};
};

// Makes the active node give up the addresses when a better peer does not take them, so that rule 3 applies
// there. It lasts while that peer stays active and better.
class Resignation {
public:
	static constexpr Duration delay = std::chrono::seconds(1), timeout = std::chrono::seconds(4);
	static constexpr Duration retry_pause = std::chrono::minutes(5); // after the peer has not taken over

	struct Inputs {
		bool is_active = false, is_peer_better = false, is_peer_active = false;
		Duration report_age{}; // An old report may predate a fault that both nodes share.
	};
	[[nodiscard]] bool update(const Inputs &inputs, Instant now);

private:
	Instant since_{}, paused_until_{};
	bool is_resigned_ = false;
};

} // namespace neuwerk::daemon
