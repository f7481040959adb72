// Times out calls, because gRPC's synchronous server waits indefinitely for a peer that is gone.
#pragma once

#include "base/clock.h"

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

namespace neuwerk::cluster {

// One thread for all that is watched. Safe from every thread.
class ForwardingWatchdog {
public:
	ForwardingWatchdog();
	~ForwardingWatchdog(); // after the last Watch

	// Calls `expire` on the watchdog's thread after `timeout`, but never after the Watch is destroyed.
	// `expire` must not block or use this object.
	class Watch {
	public:
		Watch(ForwardingWatchdog &dog, Duration timeout, std::function<void()> expire);
		~Watch();
		Watch(const Watch &) = delete;
		Watch &operator=(const Watch &) = delete;

	private:
		ForwardingWatchdog &dog_;
		std::multimap<Instant, std::function<void()>>::iterator place_;
	};

private:
	void run();

	std::mutex mutex_; // guards the members below
	std::condition_variable changed_;
	std::multimap<Instant, std::function<void()>> watched_; // by deadline; empty function: expired
	Instant awaited_ = Instant::max(); // the thread's deadline; an earlier one wakes it
	bool stopping_ = false;
	std::thread thread_;
};

} // namespace neuwerk::cluster
