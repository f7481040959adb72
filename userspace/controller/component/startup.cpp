// Waits and retries during the start, while the event loop keeps running.
#include "controller/component/startup.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr Duration stop_check_period = std::chrono::milliseconds(100);
constexpr Duration work_check_period = std::chrono::milliseconds(5);

} // namespace

bool Startup::wait(Duration time)
{
	const Instant end = clock_.now() + time;
	while (!is_stopping && clock_.now() < end)
		if (!loop_.run_for(std::min(stop_check_period, end - clock_.now())))
			is_stopping = true;
	return !is_stopping;
}

Result<> Startup::retry(const std::string &task, const std::function<Result<>()> &attempt)
{
	for (Result<> result = attempt(); !result; result = attempt())
		if (is_stopping || !wait(pending.failed(task, result.error().what)))
			return check_running();
	pending.done(task);
	return {};
}

void run_blocking(EventLoop &loop, const std::function<void()> &work)
{
	auto done = std::async(std::launch::async, work);
	while (done.wait_for(Duration::zero()) != std::future_status::ready)
		(void)loop.run_for(work_check_period);
	done.get();
}

Result<> Startup::check_running() const
{
	return is_stopping ? fail(ErrorKind::unavailable, "stopped while it was starting") : Result<>();
}

} // namespace neuwerk::daemon
