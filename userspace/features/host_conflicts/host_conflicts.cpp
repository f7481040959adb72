// Repeats the survey of the host whenever an address or a firewall rule has changed.
#include "features/host_conflicts/host_conflicts.h"

#include "base/log.h"
#include "base/text.h"
#include "features/host_conflicts/duplicate_addresses.h"
#include "features/host_conflicts/survey.h"
#include "features/service_plane/proxy_config.h"
#include "features/service_plane/service_plane.h"

#include <linux/netfilter/nfnetlink.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr Duration survey_pause = std::chrono::seconds(2);
constexpr Duration duplicate_period = std::chrono::seconds(30);
constexpr std::uint64_t lost_packet_count = 2; // a SYN and its first retransmission

} // namespace

HostConflicts::HostConflicts(Context &context, ServicePlane &service_plane)
    : context_(context), service_plane_(service_plane)
{
}

// A kernel without netfilter has no firewall to watch.
Result<> HostConflicts::start(Phase phase)
{
	if (phase != Phase::serve || context_.config.dataplane.ports.empty())
		return {};
	const auto task = [this] { survey(); };
	(void)address_watch_.start(thread_.loop, RTMGRP_IPV4_IFADDR, survey_pause, task);
	(void)firewall_watch_.start(thread_.loop, netlink::group_bit(NFNLGRP_NFTABLES), survey_pause, task,
				    NETLINK_NETFILTER);
	(void)thread_.loop.post(task);
	thread_.start(duplicate_period,
		      [this] { report(duplicates_, survey_duplicate_addresses(context_.config.dataplane)); });
	return {};
}

void HostConflicts::stop()
{
	thread_.stop();
}

Result<> HostConflicts::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	Result<> activated = activate();
	if (!activated || !swap.policy || context_.config.dataplane.ports.empty())
		return activated;
	if (const bool terminates = proxy_use_of(*swap.policy).terminates;
	    terminates_.exchange(terminates) != terminates)
		(void)thread_.loop.post([this] { survey(); });
	return activated;
}

void HostConflicts::survey()
{
	const Config &config = context_.config;
	HostSurvey found = survey_host(config, {!config.dns_upstreams.empty(), terminates_});
	(void)context_.loop.post([this, warning = found.interception_warning] { suspect(warning); });
	report(conflicts_, std::move(found.warnings));
}

void HostConflicts::report(std::vector<std::string> &reported, std::vector<std::string> found)
{
	const std::scoped_lock lock(mutex_);
	for (const std::string &warning : found)
		if (std::ranges::count(reported, warning) == 0)
			log::warning(warning);
	reported = std::move(found);
}

std::uint64_t HostConflicts::passed_packets() const
{
	return context_.enforcer.xdp_verdicts()[NW_VERDICT_passed_to_proxy].packets;
}

// A connection that was served under an earlier ruleset says nothing about this one.
void HostConflicts::suspect(std::string warning)
{
	const std::uint64_t served_count = service_plane_.activity().served_count;
	if (warning.empty())
		suspicion_.reset();
	else if (!suspicion_ || suspicion_->warning != warning || suspicion_->served_count != served_count)
		suspicion_ = {std::move(warning), passed_packets(), served_count};
}

// The reading of a ruleset is a guess. Readiness fails only if packets confirm it.
void HostConflicts::add_checks(Checks &checks) const
{
	if (suspicion_ && passed_packets() >= suspicion_->passed_packets + lost_packet_count)
		if (const auto [open, served] = service_plane_.activity();
		    open == 0 && served == suspicion_->served_count)
			set_check(checks, {"service_plane", false,
					   "connections do not reach the proxy: " + suspicion_->warning});
	const std::scoped_lock lock(mutex_);
	std::string detail;
	for (const std::vector<std::string> *warnings : {&conflicts_, &duplicates_})
		for (const std::string &warning : *warnings)
			detail += text(detail.empty() ? "" : "; ", warning);
	if (!detail.empty())
		checks.push_back(
			{.name = "host", .ok = true, .detail = std::move(detail), .is_warning = true});
}

} // namespace neuwerk::daemon
