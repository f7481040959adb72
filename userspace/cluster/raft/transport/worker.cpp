// Implements the thread for disk I/O.
#include "cluster/raft/transport/worker.h"

namespace neuwerk::cluster {

Worker::Worker() : thread_([this] { run(); }) {}

Worker::~Worker()
{
	stop();
}

void Worker::post(std::function<void()> task)
{
	{
		const std::scoped_lock lock(mutex_);
		if (stopping_)
			return;
		tasks_.push_back(std::move(task));
	}
	arrived_.notify_one();
}

void Worker::stop()
{
	{
		const std::scoped_lock lock(mutex_);
		stopping_ = true;
	}
	arrived_.notify_one();
	if (thread_.joinable())
		thread_.join();
}

void Worker::run()
{
	std::unique_lock lock(mutex_);
	while (true) {
		arrived_.wait(lock, [&] { return stopping_ || !tasks_.empty(); });
		if (tasks_.empty())
			return;
		const auto task = std::move(tasks_.front());
		tasks_.pop_front();
		lock.unlock();
		task();
		lock.lock();
	}
}

} // namespace neuwerk::cluster
