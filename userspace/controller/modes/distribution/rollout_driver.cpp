// Evaluates the current stage of a roll-out.
#include "controller/modes/distribution/rollout_driver.h"

namespace neuwerk::daemon {

RolloutDriver::RolloutDriver(const ControlPlaneDependencies &deps, FleetRecords &records,
			     std::function<GatheredFleet()> gather)
    : deps_(deps), records_(records), gather_(std::move(gather))
{
	thread_.start(period, [this] {
		const auto waiting = step();
		fault_.set(waiting);
		const std::scoped_lock lock(mutex_);
		waiting_ = waiting ? *waiting : StageWait{waiting.error().what};
		waiting_stage_ = watched_;
	});
}

StageWait RolloutDriver::waiting(const Published &now) const
{
	const std::scoped_lock lock(mutex_);
	return waiting_stage_ == std::pair(now.record.revision, now.stage) ? waiting_ : StageWait();
}

Result<StageWait> RolloutDriver::step()
{
	using Kind = distribution::StageVerdict::Kind;
	const auto now = NW_TRY(deps_.cluster.raft_view().leads ? records_.published() : Published());
	const std::uint64_t revision = now.record.revision;
	if (const std::pair stage(revision, now.stage); std::exchange(watched_, stage) != stage)
		watched_since_ = deps_.clock.now();
	if (!now.is_rolling_out())
		return StageWait();
	const GatheredFleet all = gather_();
	const auto verdict = distribution::evaluate_stage(now.plan, now.stage, now.release, all.fleet,
							  deps_.clock.now() - watched_since_);
	if (verdict.kind == Kind::go_back) {
		const std::string message =
			text("the roll-out of revision ", revision, " was stopped: ", verdict.why);
		return deps_.policies
			.with_controller([&](PolicyController &controller) {
				return controller.take_back(revision, "neuwerkd", message, "");
			})
			.transform([&](const PolicyWritten &) {
				log::warning(message);
				return StageWait();
			});
	}
	if (verdict.kind == Kind::wait)
		return StageWait{verdict.why, verdict.is_blocked};
	if (!all.gap.empty())
		return StageWait{"waiting for " + all.gap};
	if (now.confirmation)
		return StageWait{"waiting for `neuwerkctl policy confirm`"};
	return records_.advance(now).transform([&] {
		log::info(text("distribution: revision ", revision, " has passed stage ", now.stage + 1,
			       " of ", distribution::stage_count(now.plan)));
		return StageWait();
	});
}

} // namespace neuwerk::daemon
