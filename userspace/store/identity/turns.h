// A lock that is given in the order of asking: who asks once comes before those who ask again and again.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace neuwerk::identity {

// One lock for each name that is in use. A holder waits for a commit, so two names must not share a lock.
class TurnsByName {
	struct Queue {
		std::condition_variable changed;
		std::uint64_t next = 0, serving = 0;
	};
	using Queues = std::map<std::string, Queue>;

public:
	class Turn {
	public:
		Turn(TurnsByName &turns, const std::string &name) : turns_(turns)
		{
			std::unique_lock lock(turns_.mutex_);
			entry_ = turns_.queues_.try_emplace(name).first;
			Queue &queue = entry_->second;
			const std::uint64_t mine = queue.next++;
			queue.changed.wait(lock, [&] { return queue.serving == mine; });
		}
		Turn(const Turn &) = delete;
		Turn &operator=(const Turn &) = delete;
		~Turn()
		{
			const std::lock_guard lock(turns_.mutex_);
			Queue &queue = entry_->second;
			if (++queue.serving == queue.next)
				turns_.queues_.erase(entry_);
			else
				queue.changed.notify_all();
		}

	private:
		TurnsByName &turns_;
		Queues::iterator entry_;
	};

private:
	std::mutex mutex_;
	Queues queues_; // at most one for each thread
};

} // namespace neuwerk::identity
