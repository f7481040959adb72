// Repeats the survey of the host, because bridges and firewall rules can appear at any time.
#include "features/host_conflicts/host_conflicts.h"

#include "base/log.h"
#include "base/text.h"
#include "features/host_conflicts/duplicate_addresses.h"
#include "features/host_conflicts/survey.h"
#include "features/service_plane/proxy_config.h"

#include <algorithm>

namespace neuwerk::daemon {

HostConflicts::HostConflicts(Context &context) : config_(context.config) {}

Result<> HostConflicts::start(Phase phase)
{
	if (phase == Phase::serve && !config_.dataplane.ports.empty())
		thread_.start(survey_period, [this] { survey(); });
	return {};
}

void HostConflicts::stop()
{
	thread_.stop();
}

Result<> HostConflicts::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	Result<> activated = activate();
	if (!activated || !swap.policy || config_.dataplane.ports.empty())
		return activated;
	if (const bool terminates = proxy_use_of(*swap.policy).terminates;
	    terminates_.exchange(terminates) != terminates)
		(void)thread_.loop.post([this] { survey(); });
	return activated;
}

void HostConflicts::survey()
{
	std::vector<std::string> found =
		survey_host_conflicts(config_, {!config_.dns_upstreams.empty(), terminates_});
	std::ranges::move(survey_duplicate_addresses(config_.dataplane), std::back_inserter(found));
	const std::scoped_lock lock(mutex_);
	for (const std::string &warning : found)
		if (std::ranges::count(warnings_, warning) == 0)
			log::warning(warning);
	warnings_ = std::move(found);
}

void HostConflicts::add_checks(Checks &checks) const
{
	const std::scoped_lock lock(mutex_);
	std::string detail;
	for (const std::string &warning : warnings_)
		detail += text(detail.empty() ? "" : "; ", warning);
	if (!detail.empty())
		checks.push_back(
			{.name = "host", .ok = true, .detail = std::move(detail), .is_warning = true});
}

} // namespace neuwerk::daemon
