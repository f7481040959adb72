// Tracks the progress of the start, and lets a component wait without blocking signals, timers or /ready.
#pragma once

#include "base/event_loop.h"
#include "controller/component/pending_tasks.h"

#include <atomic>

namespace neuwerk::daemon {

// Runs `work` on another thread, and the event loop until it ends. Call it only before EventLoop::run().
void run_blocking(EventLoop &loop, const std::function<void()> &work);

// Call the functions only from Component::start. The fields are safe from every thread.
class Startup {
public:
	Startup(EventLoop &loop, const Clock &clock) : loop_(loop), clock_(clock) {}

	// Runs the event loop for this long. Returns false if neuwerkd was asked to stop.
	[[nodiscard]] bool wait(Duration time);
	// Repeats `attempt` with backoff until it succeeds. Fails only if neuwerkd was asked to stop.
	[[nodiscard]] Result<> retry(const std::string &task, const std::function<Result<>()> &attempt);
	// Fails if neuwerkd was asked to stop.
	[[nodiscard]] Result<> check_running() const;

	PendingTasks pending;
	std::atomic<bool> is_serving = false;     // All components have started.
	std::atomic<bool> is_quarantined = false; // The start has ended at a corrupt store.
	std::atomic<bool> is_stopping = false;

private:
	EventLoop &loop_;
	const Clock &clock_;
};

} // namespace neuwerk::daemon
