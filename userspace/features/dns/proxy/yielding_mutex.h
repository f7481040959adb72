// A mutex whose holder can let a waiting thread go first.
//
// Unlocking and locking again would not do that: the holder usually has the mutex back before the other
// thread wakes up.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>

namespace neuwerk::names {

class YieldingMutex {
public:
	void lock()
	{
		if (try_lock())
			return;
		waiting_count_++;
		mutex_.lock();
		end_wait();
	}
	[[nodiscard]] bool try_lock()
	{
		return mutex_.try_lock();
	}
	[[nodiscard]] bool try_lock_until(std::chrono::system_clock::time_point end)
	{
		waiting_count_++;
		const bool is_locked = mutex_.try_lock_until(end);
		end_wait();
		return is_locked;
	}
	void unlock()
	{
		mutex_.unlock();
	}

	// The caller holds the mutex before and after. If a thread waits for it, that thread gets it between.
	void yield()
	{
		const std::uint32_t ended_count = ended_count_;
		if (waiting_count_ == 0)
			return;
		unlock();
		ended_count_.wait(ended_count);
		lock();
	}

private:
	void end_wait()
	{
		waiting_count_--; // first, so that yield() waits only for an increment that is still to come
		ended_count_++;
		ended_count_.notify_all();
	}

	std::timed_mutex mutex_;
	std::atomic<std::uint32_t> waiting_count_ = 0, ended_count_ = 0;
};

} // namespace neuwerk::names
