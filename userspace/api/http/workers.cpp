// Implements the pool of worker threads.
#include "api/http/workers.h"

#include <utility>

namespace neuwerk::api {

void Workers::post(std::function<void()> job)
{
	sem_t *sleeper = nullptr;
	{
		const std::lock_guard lock(mutex_);
		if (is_stopping_)
			return;
		jobs_.push_back(std::move(job));
		if (!idle_.empty()) {
			sleeper = idle_.back();
			idle_.pop_back();
		} else if (threads_.size() < limit_count_) {
			threads_.emplace_back([this] { run(); });
		}
	}
	if (sleeper)
		sem_post(sleeper); // outside the lock, so that the woken thread does not block on it
}

void Workers::run()
{
	sem_t wake;
	sem_init(&wake, 0, 0);
	std::unique_lock lock(mutex_);
	while (!is_stopping_) {
		if (jobs_.empty()) {
			idle_.push_back(&wake);
			lock.unlock();
			while (sem_wait(&wake) != 0)
				; // interrupted by a signal
			lock.lock();
			continue;
		}
		std::function<void()> job = std::move(jobs_.front());
		jobs_.pop_front();
		lock.unlock();
		job();
		job = nullptr; // releases its captures before waiting for the next job
		lock.lock();
	}
	sem_destroy(&wake);
}

void Workers::stop()
{
	std::deque<std::function<void()>> dropped; // destroyed outside the lock
	std::vector<std::thread> threads;
	{
		const std::lock_guard lock(mutex_);
		is_stopping_ = true;
		dropped.swap(jobs_);
		threads.swap(threads_);
		for (sem_t *sleeper : std::exchange(idle_, {}))
			sem_post(sleeper);
	}
	for (std::thread &thread : threads)
		thread.join();
}

} // namespace neuwerk::api
