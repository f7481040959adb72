// Runs an event loop on its own thread.
#pragma once

#include "base/event_loop.h"

#include <thread>

namespace neuwerk {

class LoopThread {
public:
	~LoopThread()
	{
		stop();
	}
	// Runs `task` at once, and then in every period.
	void start(Duration period, const std::function<void()> &task)
	{
		(void)loop.post(task);
		loop.every(period, task);
		thread_ = std::jthread([this] { loop.run(); });
	}
	// Waits for the running task, and runs no further one.
	void stop()
	{
		loop.stop();
		thread_ = {};
	}

	EventLoop loop;

private:
	std::jthread thread_;
};

} // namespace neuwerk
