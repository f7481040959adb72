// When to dial a peer, when to ping it, when to take it for dead: the times of one outgoing stream, nothing
// else.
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
	// What has to happen now. give_up: cancel the stream; broken() has to follow, and until then it is
	// said again.
	[[nodiscard]] Action due(Instant now) const;

	void dialled(Instant now);
	void came_up(Instant now); // the peer's hello arrived
	void heard(Instant now);   // any frame
	void pinged(Instant now);
	void broken(Instant now); // the pauses grow: 25 ms, 50 ms … 1 s; after a stream that came up from the
				  // start
	void ended(Instant now); // as agreed: the next one follows at once
	void hurry(Instant now); // the peer was heard of otherwise: do not wait any longer

	[[nodiscard]] bool is_up() const
	{
		return state_ == State::up;
	}
	// Down without a break for longer than an election timeout: what waits is stale.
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
