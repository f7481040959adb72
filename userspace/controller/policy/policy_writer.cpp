// Runs one task at a time while holding the control thread's lock.
#include "controller/policy/policy_writer.h"

#include "base/heap.h"

#include <sys/resource.h>
#include <unistd.h>

namespace neuwerk::daemon {

PolicyWriter::PolicyWriter(EventLoop &control)
    : control_lock_(control.turn(), std::defer_lock), thread_([this] { tasks_.run(); })
{
	prepare_heap();
}

void PolicyWriter::post(std::function<void()> task)
{
	(void)tasks_.post([this, task = std::move(task)] {
		{
			const std::scoped_lock lock(control_lock_);
			task();
		}
		give_back_free_memory(); // No caller is waiting for this task.
	});
}

Result<> PolicyWriter::wait_for(const std::function<Result<>()> &answer)
{
	if (std::this_thread::get_id() != thread_.get_id())
		return answer();
	control_lock_.unlock();
	auto answered = answer();
	control_lock_.lock();
	return answered;
}

void PolicyWriter::run_in_background(std::function<std::function<void()>()> work)
{
	constexpr int niceness = 10;
	std::erase_if(background_, [](const std::future<void> &each) {
		return each.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
	});
	background_.push_back(std::async(std::launch::async, [this, work = std::move(work)] {
		(void)setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), niceness);
		post(work());
	}));
}

void PolicyWriter::finish()
{
	if (!thread_.joinable())
		return;
	(void)tasks_.post([this] { tasks_.stop(); });
	thread_.join();
	background_.clear(); // waits for them
	tasks_.close();      // handles the tasks that were posted after the stop
	background_.clear(); // Those tasks may have started more.
}

} // namespace neuwerk::daemon
