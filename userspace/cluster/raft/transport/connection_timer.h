// Decides when one outgoing stream dials its peer, pings it, and times out.
//
//   resting ──due──► dialling ──hello──► up
//      ▲                │ no hello          │ no frame for one election timeout, or the stream broke
//      └── pause ───────┴───────────────────┘
#pragma once

#include "base/clock.h"

namespace neuwerk::cluster {

class ConnectionTimer {
public:
	static constexpr Duration first_pause = std::chrono::milliseconds(25);
	static constexpr Duration longest_pause = std::chrono::seconds(1);
	// A handshake on a loaded machine takes longer than the shortest election timeouts.
	static constexpr Duration shortest_dial = std::chrono::seconds(1);
	static constexpr Duration longest_dial = std::chrono::seconds(3);

	explicit ConnectionTimer(Duration election_timeout);

	enum class Action { none, dial, ping, give_up };
	// Returns the action that is due. give_up means cancel the stream, and repeats until broken() is
	// called.
	[[nodiscard]] Action due(Instant now) const;

	void dialled(Instant now);
	void came_up(Instant now); // the peer's hello arrived
	void heard(Instant now);   // any frame
	void pinged(Instant now);
	void broken(Instant now); // backs off 25 ms, 50 ms … 1 s; a stream that came up resets that
	void ended(Instant now);  // a graceful end: redial at once
	void hurry(Instant now);  // the peer is known to be up: skip the backoff

	[[nodiscard]] bool is_up() const
	{
		return state_ == State::up;
	}
	// Whether the stream has been down for longer than an election timeout, which makes queued messages
	// stale.
	[[nodiscard]] bool is_long_down(Instant now) const;

private:
	enum class State { resting, dialling, up };

	Duration election_timeout_;
	State state_ = State::resting;
	Instant until_{};     // resting: when to dial; dialling: when to give up
	Instant heard_{};     // up
	Instant next_ping_{}; // up
	Instant down_since_{};
	bool was_down_ = false; // down_since_ is set
	Duration pause_ = first_pause;
};

} // namespace neuwerk::cluster
