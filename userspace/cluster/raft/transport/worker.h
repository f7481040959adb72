// Runs disk I/O on one thread, so that the threads that carry heartbeats never wait for the disk.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace neuwerk::cluster {

// The queue is bounded by its users: each snapshot stream has at most one task in it.
class Worker {
public:
	Worker();
	~Worker(); // stops

	void post(std::function<void()> task); // ignored after stop()
	void stop();                           // finishes what is queued

private:
	void run();

	std::mutex mutex_;
	std::condition_variable arrived_;
	std::deque<std::function<void()>> tasks_;
	bool stopping_ = false;
	std::thread thread_;
};

} // namespace neuwerk::cluster
