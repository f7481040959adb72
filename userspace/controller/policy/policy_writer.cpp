// One order after the other, each in the turn of the control thread.
#include "controller/policy/policy_writer.h"

#include "base/heap.h"

#include <sys/resource.h>
#include <unistd.h>

namespace neuwerk::daemon {

PolicyWriter::PolicyWriter(EventLoop &control)
    : turn_(control.turn(), std::defer_lock), thread_([this] { orders_.run(); })
{
	prepare_heap();
}

void PolicyWriter::post(std::function<void()> order)
{
	(void)orders_.post([this, order = std::move(order)] {
		{
			const std::scoped_lock turn(turn_);
			order();
		}
		give_back_free_memory(); // nobody waits for this thread now
	});
}

Result<> PolicyWriter::wait_for(const std::function<Result<>()> &answer)
{
	if (std::this_thread::get_id() != thread_.get_id())
		return answer();
	turn_.unlock();
	auto answered = answer();
	turn_.lock();
	return answered;
}

void PolicyWriter::run_in_background(std::function<std::function<void()>()> work)
{
	constexpr int niceness = 10;
	std::erase_if(asides_, [](const std::future<void> &each) {
		return each.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
	});
	asides_.push_back(std::async(std::launch::async, [this, work = std::move(work)] {
		(void)setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), niceness);
		post(work());
	}));
}

void PolicyWriter::finish()
{
	if (!thread_.joinable())
		return;
	(void)orders_.post([this] { orders_.stop(); });
	thread_.join();
	asides_.clear(); // waits for them
	orders_.close(); // what came after the last order
	asides_.clear(); // Those orders may have started more.
}

} // namespace neuwerk::daemon
