// Keeps one poller running; the states are numbered in supervise.h.
#include "controller/supervision/supervise.h"

#include "base/log.h"
#include "base/text.h"

#include <algorithm>
#include <csignal>

namespace neuwerk::daemon {

void Supervisor::tick()
{
	switch (state_) {
	case State::waiting:
		if (clock_.now() >= until_)
			begin();
		return;
	case State::running:
		if (const auto end = launcher_.reap(pid_)) {
			log::warning(text(subject_.name, " (pid ", pid_, ") ended: ", *end, "; ",
					  subject_.consequence));
			if (clock_.now() - started_ >= healthy_after)
				pause_ = first_pause;
			wait_and_retry();
		}
		return;
	case State::adopted:
		if (!launcher_.lock_is_held()) {
			log::warning(text(subject_.name, " that was adopted has ended"));
			wait_and_retry();
		}
		return;
	case State::stopping:
		if (is_gone() || pid_ == 0) // It has never answered, so its pid is unknown.
			state_ = State::stopped;
		else if (clock_.now() >= until_)
			launcher_.signal(pid_, SIGKILL);
		return;
	case State::stopped:
		return;
	case State::renewing:
		if (is_gone()) {
			pause_ = first_pause;
			begin();
		} else if (clock_.now() >= until_) {
			launcher_.signal(pid_, SIGKILL);
		}
		return;
	}
}

void Supervisor::begin()
{
	if (launcher_.lock_is_held()) {
		log::info(text("adopting ", subject_.name, " that runs already"));
		state_ = State::adopted;
		is_child_ = false;
		return;
	}
	const auto pid = launcher_.launch();
	if (!pid) {
		log::error(text(subject_.name, " does not start: ", pid.error().what));
		wait_and_retry();
		return;
	}
	log::info(text("started ", subject_.name, " (pid ", *pid, ')'));
	state_ = State::running;
	is_child_ = true;
	pid_ = *pid;
	started_ = clock_.now();
}

void Supervisor::wait_and_retry()
{
	restart_count_++;
	state_ = State::waiting;
	until_ = clock_.now() + pause_;
	pause_ = std::min(pause_ * 2, longest_pause);
}

bool Supervisor::is_gone()
{
	return is_child_ ? launcher_.reap(pid_).has_value() : !launcher_.lock_is_held();
}

void Supervisor::stop()
{
	if (state_ == State::adopted)
		pid_ = launcher_.holder().value_or(0);
	if (state_ == State::waiting)
		state_ = State::stopped;
	if (state_ != State::running && state_ != State::adopted && state_ != State::renewing)
		return;
	if (pid_ == 0)
		log::warning(text(subject_.name, " that was adopted does not answer and is left running"));
	terminate(State::stopping, stop_timeout);
}

void Supervisor::renew()
{
	if (state_ == State::waiting) {
		pause_ = first_pause;
		until_ = clock_.now();
	}
	if (state_ == State::adopted)
		pid_ = launcher_.holder().value_or(0);
	if ((state_ != State::running && state_ != State::adopted) || pid_ == 0)
		return; // A poller that does not answer exits when it detects the lost port.
	restart_count_++;
	terminate(State::renewing, renewal_timeout);
}

void Supervisor::terminate(State next, Duration timeout)
{
	if (pid_ != 0)
		launcher_.signal(pid_, SIGTERM);
	until_ = clock_.now() + timeout;
	state_ = next;
}

} // namespace neuwerk::daemon
