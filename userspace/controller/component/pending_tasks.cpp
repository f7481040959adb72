// Tracks the startup tasks that have failed, with the reason and the backoff of each.
#include "controller/component/pending_tasks.h"

#include "base/log.h"
#include "base/text.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

Duration PendingTasks::failed(const std::string &task, const std::string &why)
{
	const std::lock_guard lock(mutex_);
	Task &state = tasks_[task];
	if (std::exchange(state.why, why) != why)
		log::warning(text(task, ": ", why, "; trying again until it works"));
	return std::exchange(state.pause, std::min(state.pause * 2, longest_pause));
}

void PendingTasks::done(const std::string &task)
{
	const std::lock_guard lock(mutex_);
	if (tasks_.erase(task) != 0)
		log::info(text(task, ": works now"));
}

void PendingTasks::report(const std::string &task, const Result<> &outcome)
{
	if (outcome)
		done(task);
	else
		(void)failed(task, outcome.error().what);
}

std::string PendingTasks::summary() const
{
	const std::lock_guard lock(mutex_);
	std::string all;
	for (const auto &[task, state] : tasks_)
		all += text(all.empty() ? "" : "; ", task, ": ", state.why);
	return all;
}

} // namespace neuwerk::daemon
