// Runs the periodic work of a control plane that needs no other member.
#include "controller/modes/distribution/fleet_monitor.h"

#include "base/printable.h"
#include "base/timestamps.h"
#include "controller/modes/distribution/node_problems.h"
#include "controller/modes/distribution/trust_records.h"

namespace neuwerk::daemon {

namespace {

FleetSummary summary_of(const v1::Fleet &fleet, const Published &now, std::int64_t now_ms)
{
	using Kind = distribution::Delivery::Kind;
	FleetSummary summary;
	for (const v1::FleetNode &node : fleet.nodes()) {
		if (node.is_revoked())
			continue;
		const auto delivery = distribution::delivery_of(node, now.release, {});
		const bool is_stale = distribution::is_stale(node);
		if (is_stale || delivery.kind == Kind::ahead || !node.key_mismatch().empty())
			summary.unreachable_count++;
		std::string problem;
		if (delivery.kind == Kind::refused || delivery.kind == Kind::ahead)
			problem = text(distribution::name_of(delivery.kind), ": ", delivery.why);
		else if (const auto warnings = warnings_of(node, now_ms); !warnings.empty())
			problem = warnings.front().message;
		else if (is_stale)
			problem = "it is not connected";
		if (!problem.empty() && summary.problem_count++ == 0)
			summary.warning =
				text("data plane ", node.node().node_id(), ": ", printable(problem));
	}
	if (summary.problem_count > 1)
		summary.warning +=
			text(" (and ", summary.problem_count - 1, " more: see `neuwerkctl nodes list`)");
	return summary;
}

} // namespace

FleetMonitor::FleetMonitor(const ControlPlaneDependencies &deps, const FleetRecords &records,
			   KnownNodes &known, distribution::Distributor &distributor)
    : deps_(deps), records_(records), known_(known), distributor_(distributor)
{
	thread_.start(period, [this] { tick(); });
}

void FleetMonitor::tick()
{
	const Instant now = deps_.clock.now();
	if (now >= summary_due_) {
		restore_notice_.set(restore_warning());
		summary_fault_.set(summarise());
	}
	if (now < save_due_ || deps_.cluster.raft_view().leader.empty())
		return;
	const auto saved = save_reports();
	save_fault_.set(saved ? "" : "the list of data planes was not stored: " + saved.error().what);
	if (!saved) {
		distributor_.mark_all_updated();
		save_due_ = now + retry_period;
	}
}

Result<> FleetMonitor::save_reports()
{
	if (lost_trust_.empty())
		lost_trust_ = distributor_.take_lost_trust();
	for (; !lost_trust_.empty(); lost_trust_.pop_back()) {
		const auto list = distribution::verify_trust_list(lost_trust_.back(), records_.public_key());
		const auto restored =
			NW_TRY(restore_revocations(deps_.store, list.value_or(v1::TrustList())));
		for (const std::string &id : restored)
			log::warning(text("distribution: node ", id,
					  " is revoked again: the store had lost its revocation, and a data "
					  "plane returned it"));
	}
	return known_.save(distributor_.take_updates());
}

Result<> FleetMonitor::summarise()
{
	for (const std::string &id : known_.forgotten().value_or(std::set<std::string>()))
		distributor_.forget_node(id);
	v1::Fleet fleet = distributor_.fleet();
	const auto cluster = deps_.cluster.state();
	const bool is_alone = cluster && cluster->nodes.size() == 1;
	const auto now =
		known_.complete(fleet, is_alone ? KnownNodes::Add::all : KnownNodes::Add::disconnected)
			.and_then([&] { return mark_distrust(fleet, records_); })
			.and_then([&] { return records_.published(); });
	summary_due_ = deps_.clock.now() + summary_period + fleet.nodes_size() * summary_period_per_node;
	if (!now)
		return std::unexpected(now.error());
	FleetSummary summary = summary_of(fleet, *now, deps_.now_ms());
	const std::scoped_lock lock(mutex_);
	summary_ = std::move(summary);
	if (known_.is_full())
		return fail(ErrorKind::resource_exhausted,
			    "the list of data planes is full: run `neuwerkctl nodes forget --stale`");
	return {};
}

// A restore sets the epoch to its Unix time.
std::string FleetMonitor::restore_warning() const
{
	const auto restored_s = static_cast<std::int64_t>(deps_.epoch);
	if (restored_s == 1 || deps_.now_ms() / 1000 - restored_s > restore_warning_s)
		return {};
	return text("restored at ", format_time_s(restored_s),
		    ": check in `neuwerkctl nodes list` that the nodes revoked after the backup are revoked "
		    "again");
}

FleetSummary FleetMonitor::summary() const
{
	const std::scoped_lock lock(mutex_);
	return summary_;
}

std::string FleetMonitor::warning() const
{
	return joined_faults(
		{restore_notice_.get(), save_fault_.get(), summary_fault_.get(), summary().warning});
}

} // namespace neuwerk::daemon
