// Ends what takes too long: gRPC's synchronous server waits for ever for a peer that is gone.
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

	// Calls `expire` on the watchdog's thread unless it goes before `patience` is over; once it is gone,
	// `expire` neither runs nor will. `expire` must not block and not touch this.
	class Watch {
	public:
		Watch(ForwardingWatchdog &dog, Duration patience, std::function<void()> expire);
		~Watch();
		Watch(const Watch &) = delete;
		Watch &operator=(const Watch &) = delete;

	private:
		ForwardingWatchdog &dog_;
		std::multimap<Instant, std::function<void()>>::iterator place_;
	};

private:
	void run();

	std::mutex mutex_; // over what follows
	std::condition_variable changed_;
	std::multimap<Instant, std::function<void()>> watched_; // by the end; empty function: it has expired
	Instant awaited_ = Instant::max();                      // by the thread; what ends earlier wakes it
	bool stopping_ = false;
	std::thread thread_;
};

} // namespace neuwerk::cluster
