// Keeps the deadlines in order, and runs the thread that waits for the earliest.
#include "cluster/raft/forwarding/watchdog.h"

#include <utility>

namespace neuwerk::cluster {

ForwardingWatchdog::ForwardingWatchdog() : thread_([this] { run(); }) {}

ForwardingWatchdog::~ForwardingWatchdog()
{
	{
		const std::scoped_lock lock(mutex_);
		stopping_ = true;
	}
	changed_.notify_all();
	thread_.join();
}

ForwardingWatchdog::Watch::Watch(ForwardingWatchdog &dog, Duration timeout, std::function<void()> expire)
    : dog_(dog)
{
	const std::scoped_lock lock(dog_.mutex_);
	place_ = dog_.watched_.emplace(std::chrono::steady_clock::now() + timeout, std::move(expire));
	if (place_->first < dog_.awaited_)
		dog_.changed_.notify_all();
}

ForwardingWatchdog::Watch::~Watch()
{
	const std::scoped_lock lock(dog_.mutex_);
	dog_.watched_.erase(place_);
}

void ForwardingWatchdog::run()
{
	std::unique_lock lock(mutex_);
	while (!stopping_) {
		const Instant now = std::chrono::steady_clock::now();
		auto next = watched_.begin();
		for (; next != watched_.end() && next->first <= now; ++next)
			if (const auto expire = std::exchange(next->second, nullptr))
				expire();
		awaited_ = next == watched_.end() ? Instant::max() : next->first;
		if (next == watched_.end())
			changed_.wait(lock);
		else
			changed_.wait_until(lock, Instant(awaited_));
	}
}

} // namespace neuwerk::cluster
