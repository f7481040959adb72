// Repairs the rules after each change of a rule, and repeats the survey after each change that can affect it.
#include "features/host_conflicts/routing_guard.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/host/host.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration repair_pause = 10ms, survey_pause = 250ms;
constexpr Duration survey_period = 30s; // for what netlink does not report

} // namespace

Result<> RoutingGuard::start(Phase phase)
{
	if (phase != Phase::enforce || context_.config.dataplane.ports.empty())
		return {};
	constexpr std::uint32_t all =
		HostWatch::links_and_addresses | HostWatch::rules | HostWatch::routes | HostWatch::settings;
	return context_.startup.retry("routing rules", [this] {
		return rule_watch_
			.start(thread_.loop, HostWatch::rules, repair_pause,
			       [] { (void)repair_routing_rules(); })
			.and_then([this] {
				return route_watch_.start(thread_.loop, all, survey_pause,
							  [this] { survey(); });
			})
			.transform([this] { thread_.start(survey_period, [this] { survey(); }); });
	});
}

void RoutingGuard::stop()
{
	thread_.stop();
}

void RoutingGuard::survey()
{
	const DataplaneConfig &config = context_.config.dataplane;
	const auto look = [&] {
		return close_forwarding()
			.and_then([&] { return facts_of(config); })
			.and_then(std::bind_front(survey_routing, std::cref(config)));
	};
	auto surveyed = look();
	if (surveyed && !surveyed->faults.empty()) // The host may have changed during the first survey.
		surveyed = look();
	RoutingFindings found =
		surveyed ? std::move(*surveyed)
			 : RoutingFindings{.warnings = {"the routing rules cannot be checked: " +
							surveyed.error().what}};
	const std::scoped_lock lock(mutex_);
	for (const auto lines : {&RoutingFindings::faults, &RoutingFindings::warnings})
		for (const std::string &line : found.*lines)
			if (std::ranges::count(findings_.*lines, line) == 0)
				log::warning(line);
	findings_ = std::move(found);
}

void RoutingGuard::add_checks(Checks &checks) const
{
	const std::scoped_lock lock(mutex_);
	std::string detail;
	for (const std::vector<std::string> *lines : {&findings_.faults, &findings_.warnings})
		for (const std::string &line : *lines)
			detail += text(detail.empty() ? "" : "; ", line);
	const bool is_ok = findings_.faults.empty();
	if (!detail.empty())
		checks.push_back(
			{.name = "routing", .ok = is_ok, .detail = std::move(detail), .is_warning = is_ok});
}

} // namespace neuwerk::daemon
