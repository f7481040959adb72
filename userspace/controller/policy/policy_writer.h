// The thread of the policy writes. They wait for the records, and for seconds where the majority is lost. The
// control thread must not: readiness, the poller and changes of addresses are its work.
//
//   order ──► in place of the control thread ──► wait_for(commit): that one works ──► in its place again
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

	// Runs `order`, a callable that returns a Result, after those before it, and waits for its answer.
	// Fails with unavailable after finish(). Never call it from the control thread: it would wait for
	// itself.
	template <typename Order>
	[[nodiscard]] auto call(Order order) -> std::invoke_result_t<Order>
	{
		return orders_.call([this, order = std::move(order)] {
			const std::scoped_lock turn(turn_);
			return order();
		});
	}
	// The same without an answer, from any thread.
	void post(std::function<void()> order);

	// For an order: the control thread works until `answer` returns, and may have changed anything by
	// then. On other threads it only asks: a start has no control thread yet.
	[[nodiscard]] Result<> wait_for(const std::function<Result<>()> &answer);

	// For an order: `work` gets a thread of its own, which yields to all others; what it returns is
	// posted.
	void run_in_background(std::function<std::function<void()>()> work);

	// Runs what was ordered, refuses everything later.
	void finish();

private:
	std::unique_lock<std::mutex> turn_; // of the control thread; locked while an order runs
	EventLoop orders_;
	std::vector<std::future<void>> asides_;
	std::thread thread_;
};

} // namespace neuwerk::daemon
