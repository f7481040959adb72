// Starts and stops the components, and nests their hooks around a policy swap.
#include "controller/component/registry.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

Result<> swap_inside(std::span<const std::unique_ptr<Component>> components, const PolicySwap &swap,
		     const std::function<Result<>()> &activate)
{
	if (components.empty())
		return activate();
	return components.front()->swap_policy(
		swap, [&] { return swap_inside(components.subspan(1), swap, activate); });
}

} // namespace

Registry::~Registry()
{
	stop();
	while (!components_.empty())
		components_.pop_back();
}

Result<> Registry::start(Phase last)
{
	if (is_stopped_)
		return fail(ErrorKind::unavailable, "neuwerkd is shutting down");
	const std::size_t count = components_.size();
	for (; step_count_ < (static_cast<std::size_t>(last) + 1) * count; step_count_++) {
		begun_count_ = std::min(step_count_ + 1, count);
		const auto phase = static_cast<Phase>(step_count_ / count);
		NW_TRY(components_[step_count_ % count]->start(phase));
	}
	return {};
}

void Registry::drain()
{
	for (std::size_t left = begun_count_; left > 0; left--)
		components_[left - 1]->drain();
}

void Registry::stop()
{
	const std::lock_guard lock(stop_mutex_);
	is_stopped_ = true;
	while (begun_count_ > 0)
		components_[--begun_count_]->stop();
}

Result<> Registry::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate) const
{
	return swap_inside(components_, swap, activate);
}

} // namespace neuwerk::daemon
