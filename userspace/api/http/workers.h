// Runs blocking handlers on a bounded pool of threads, which start on demand.
#pragma once

#include <semaphore.h>

#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace neuwerk::api {

// Safe from every thread. The queue is bounded by its users: one job per connection.
class Workers {
public:
	explicit Workers(std::size_t limit_count) : limit_count_(limit_count) {}
	~Workers()
	{
		stop();
	}
	// After stop() the job is dropped.
	void post(std::function<void()> job);
	// Waits for the jobs that run; drops those that wait.
	void stop();

private:
	void run();

	const std::size_t limit_count_;
	std::mutex mutex_;
	std::deque<std::function<void()>> jobs_;
	std::vector<std::thread> threads_;
	// Each idle thread sleeps on its own semaphore. The last one is woken first, because its cache is
	// warm.
	std::vector<sem_t *> idle_;
	bool is_stopping_ = false;
};

} // namespace neuwerk::api
