// Runs policy writes on their own thread, because a commit blocks for seconds if the quorum is lost. The
// control thread must keep handling readiness, the poller and address changes.
//
//   task ──► take the control thread's lock ──► wait_for(commit) releases it ──► take it again
#pragma once

#include "base/result.h"
#include "base/event_loop.h"

#include <functional>
#include <future>
#include <mutex>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

namespace neuwerk::daemon {

class PolicyWriter {
public:
	explicit PolicyWriter(EventLoop &control);
	~PolicyWriter()
	{
		finish();
	}

	// Queues `task`, which returns a Result, and waits for that result. Fails with unavailable after
	// finish(). It deadlocks on the control thread.
	template <typename Task>
	[[nodiscard]] auto call(Task task) -> std::invoke_result_t<Task>
	{
		return tasks_.call([this, task = std::move(task)] {
			const std::scoped_lock lock(control_lock_);
			return task();
		});
	}
	// Queues a task without waiting, from any thread.
	void post(std::function<void()> task);

	// Within a task, releases the lock until `answer` returns. The control thread may change any state
	// meanwhile. Other threads only call `answer`, because the control thread does not run during
	// startup.
	[[nodiscard]] Result<> wait_for(const std::function<Result<>()> &answer);

	// Runs `work` on a new low-priority thread, and posts the function that it returns. Call it from a
	// task.
	void run_in_background(std::function<std::function<void()>()> work);

	// Runs the queued tasks, and refuses later ones.
	void finish();

private:
	std::unique_lock<std::mutex> control_lock_; // the control thread's lock; held while a task runs
	EventLoop tasks_;
	std::vector<std::future<void>> background_;
	std::thread thread_;
};

} // namespace neuwerk::daemon
