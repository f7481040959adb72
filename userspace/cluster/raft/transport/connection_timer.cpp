// Implements the timers of one outgoing stream.
#include "cluster/raft/transport/connection_timer.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

constexpr int pings_per_timeout = 4; // three may be late before a peer is taken for dead

} // namespace

ConnectionTimer::ConnectionTimer(Duration election_timeout) : election_timeout_(election_timeout) {}

ConnectionTimer::Action ConnectionTimer::due(Instant now) const
{
	switch (state_) {
	case State::resting:
		return now >= until_ ? Action::dial : Action::none;
	case State::dialling:
		return now >= until_ ? Action::give_up : Action::none;
	case State::up:
		if (now - heard_ >= election_timeout_)
			return Action::give_up;
		return now >= next_ping_ ? Action::ping : Action::none;
	}
	return Action::none;
}

void ConnectionTimer::dialled(Instant now)
{
	state_ = State::dialling;
	until_ = now + std::clamp(election_timeout_, shortest_dial, longest_dial);
	if (!was_down_) {
		was_down_ = true;
		down_since_ = now;
	}
}

void ConnectionTimer::came_up(Instant now)
{
	state_ = State::up;
	heard_ = now;
	next_ping_ = now + election_timeout_ / pings_per_timeout;
	was_down_ = false;
	pause_ = first_pause;
}

void ConnectionTimer::heard(Instant now)
{
	heard_ = now;
}

void ConnectionTimer::pinged(Instant now)
{
	next_ping_ = now + election_timeout_ / pings_per_timeout;
}

void ConnectionTimer::broken(Instant now)
{
	if (!was_down_) {
		was_down_ = true;
		down_since_ = now;
	}
	state_ = State::resting;
	until_ = now + pause_;
	pause_ = std::min(2 * pause_, longest_pause);
}

void ConnectionTimer::ended(Instant now)
{
	state_ = State::resting;
	until_ = now;
}

void ConnectionTimer::hurry(Instant now)
{
	if (state_ == State::resting)
		until_ = std::min(until_, now);
}

bool ConnectionTimer::is_long_down(Instant now) const
{
	return was_down_ && now - down_since_ >= election_timeout_;
}

} // namespace neuwerk::cluster
