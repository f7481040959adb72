// Runs tasks one at a time on one thread. Everything that changes control state runs on the control thread.
#pragma once

#include "base/clock.h"
#include "base/result.h"

#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <type_traits>

namespace neuwerk {

class EventLoop {
public:
	EventLoop();
	~EventLoop();

	// Before run() only. The descriptor stays the caller's and must outlive the loop.
	void on_readable(int fd, std::function<void()> task);
	void on_signal(int number, std::function<void()> task);
	void every(Duration period, std::function<void()> task);

	// Runs `task` once on the loop. Call it before run() or from a task of the loop.
	void after(Duration delay, std::function<void()> task);

	// Runs tasks on the caller's thread for this long, only before run(). Returns false after stop().
	[[nodiscard]] bool run_for(Duration time);
	void run();  // until stop()
	void stop(); // from any thread
	// Runs the queued tasks and refuses new ones. Call it after run().
	void close();

	// From any thread; false: the loop is closed and will not run it.
	[[nodiscard]] bool post(std::function<void()> task);

	// No task runs while this mutex is locked, so another thread can act in place of the loop.
	[[nodiscard]] std::mutex &turn();

	// Runs `question`, a callable that returns a Result, on the loop and waits for its answer. Fails with
	// unavailable once the loop is closed. Never call it from the loop's own thread: it would wait for
	// itself.
	template <typename Question>
	[[nodiscard]] auto call(Question question) -> std::invoke_result_t<Question>
	{
		using Answer = std::invoke_result_t<Question>;
		auto task = std::make_shared<std::packaged_task<Answer()>>(std::move(question));
		auto answer = task->get_future();
		if (!post([task] { (*task)(); }))
			return fail(ErrorKind::unavailable, "neuwerkd is shutting down");
		return answer.get();
	}

private:
	[[nodiscard]] std::function<void()> in_turn(std::function<void()> task);

	struct State;
	std::unique_ptr<State> state_;
};

} // namespace neuwerk
