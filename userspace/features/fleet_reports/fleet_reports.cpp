// Connects the DNS proxy and the status reports to the distribution stream.
#include "features/fleet_reports/fleet_reports.h"

#include "features/dns/dns.h"
#include "features/fleet_reports/data_plane_peers.h"
#include "features/status/status.h"
#include "features/threats/threats.h"

namespace neuwerk::daemon {

namespace {

std::uint64_t allowed_queries_of(const names::Counts &counts)
{
	std::uint64_t allowed = 0;
	for (const auto &[name, group] : counts.groups)
		allowed += group.queries[static_cast<std::size_t>(names::Reason::policy_allow)];
	return allowed;
}

v1::PackedItems newest_findings(api::Reports &reports, std::uint32_t limit)
{
	const auto json = reports.audit_findings({.limit = limit});
	v1::PackedItems items = distribution::pack_items(json);
	boost::json::error_code error;
	if (const auto parsed = boost::json::parse(json.value_or(""), error);
	    items.gap().empty() && parsed.is_array() && parsed.get_array().size() == limit)
		items.set_gap(text("only its ", limit, " newest findings are included"));
	return items;
}

} // namespace

FleetReports::FleetReports(Context &context, DistributionNode &distribution, Dns &dns, Status &status,
			   Threats &threats)
    : context_(context), distribution_(distribution), dns_(dns), status_(status), threats_(threats)
{
	if (!context.config.subscription || context.config.dataplane.ports.empty())
		return;
	distribution.on_vitals(std::bind_front(&FleetReports::add_dns_vitals, this));
	denials_ =
		context.events.subscribe<telemetry::DeniedQuery>("fleet reports", [this](const auto &denial) {
			if (denial.is_audited)
				return;
			denied_queries_++;
			lost_names_.add_denied(denial.client, denial.name);
		});
}

Result<> FleetReports::start(Phase phase)
{
	if (phase == Phase::serve && distribution_.subscription() && !context_.config.dataplane.ports.empty())
		thread_.emplace().start(tick_period, [this] { tick(); });
	return {};
}

void FleetReports::stop()
{
	if (thread_)
		thread_->stop();
}

Result<> FleetReports::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	lost_names_.set_internal_networks(swap.compile_context.internal);
	return activate();
}

void FleetReports::add_dns_vitals(distribution::Vitals &vitals) const
{
	vitals.traffic.denied_queries = denied_queries_;
	vitals.traffic.allowed += allowed_queries_of(dns_.counts());
	if (dns_.is_on() && !context_.startup.is_serving)
		return; // The proxy may still be starting.
	Checks checks;
	dns_.add_checks(checks);
	for (const Check &check : checks)
		if (!check.ok || (check.is_warning && !dns_.is_on()))
			vitals.hostname_fault = check.ok ? "dns.upstreams is not set" : check.detail;
}

Result<v1::Observations> FleetReports::read_observations(std::uint32_t finding_limit)
{
	const auto counts = NW_TRY(status_.monitor().counts());
	v1::Observations observations;
	for (std::uint32_t number = 0; number < counts.xdp.size(); number++) {
		const nw_verdict_count &xdp = counts.xdp[number], &poller = counts.poller[number];
		if (xdp.packets + poller.packets == 0)
			continue;
		auto &verdict = *observations.add_verdicts();
		verdict.set_number(number);
		verdict.set_packets(xdp.packets + poller.packets);
		verdict.set_bytes(xdp.bytes + poller.bytes);
	}
	observations.set_allowed_queries(allowed_queries_of(dns_.counts()));
	observations.set_denied_queries(denied_queries_);
	*observations.mutable_findings() = newest_findings(status_.reports(), finding_limit);
	*observations.mutable_group_hits() = distribution::pack_items(status_.reports().policy_telemetry());
	*observations.mutable_rule_hits() = distribution::pack_items(rule_hit_items(status_.traffic()));
	if (const auto found = threats_.findings({.limit = finding_limit}); !found.empty())
		*observations.mutable_threats() = distribution::pack_items(boost::json::serialize(found));
	return observations;
}

void FleetReports::tick()
{
	Subscription &subscription = *distribution_.subscription();
	const distribution::SubscriberStatus now = subscription.status();
	const bool is_watched = now.report.traffic().lost_name().empty();
	if (auto name = lost_names_.find(is_watched ? now.stable.get() : nullptr, now.active.get()))
		subscription.report_lost_name(now.report.release(), std::move(*name));
	if (now.finding_limit == 0 || context_.clock.now() < report_due_ || !context_.startup.is_serving)
		return;
	report_due_ = context_.clock.now() +
		      std::max<Duration>(context_.config.subscription->heartbeat_interval, report_period_min);
	if (auto read = read_observations(std::min(now.finding_limit, distribution::finding_limit_for(0))))
		subscription.report_observations(std::move(*read));
}

void FleetReports::add_routes(api::Routes &, api::Services &services)
{
	if (const ControlPlane *plane = distribution_.control_plane())
		services.peers.push_back(std::make_shared<DataPlanePeers>(*plane, services.store));
}

} // namespace neuwerk::daemon
