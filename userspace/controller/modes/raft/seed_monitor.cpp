// Handles a cluster id mismatch between this member and its seeds.
#include "controller/modes/raft/seed_monitor.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/recovery/recovery.h"

#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr Duration seed_poll_period = std::chrono::seconds(1);

OwnCluster own_cluster(Membership &membership, const ClusterConfig &cluster)
{
	const consensus::Configuration nodes = membership.store().status().configuration;
	return {.cluster_id = membership.identity().cluster_id,
		.epoch = membership.identity().epoch,
		.is_alone = nodes.voters.size() + nodes.learners.size() <= 1,
		.stays_apart = is_there(stays_apart_path_of(cluster)),
		.made = {}};
}

std::string made_here(Membership &membership)
{
	const auto own = read_own_records(membership.store());
	return own ? own->made : "records that cannot be read now";
}

} // namespace

SeedMonitor::SeedMonitor(Context &context, Membership &membership)
    : context_(context), membership_(membership),
      watch_({.seeds = [this] { return other_seeds_of(*context_.config.cluster); },
	      .own = [this] { return own_cluster(membership_, *context_.config.cluster); },
	      .made = [this] { return made_here(membership_); }})
{
	context.loop.every(seed_poll_period, [this] { poll(); });
}

void SeedMonitor::poll()
{
	const SeedMismatch mismatch = watch_.mismatch();
	if (std::exchange(reported_, mismatch.what) != mismatch.what) {
		if (!mismatch.what.empty())
			log::warning(mismatch.what);
		membership_.report_mismatch(mismatch.what, mismatch.is_fault);
	}
	if (mismatch.has_choice && !is_choice_applied_)
		apply_choice(mismatch.may_join);
}

void SeedMonitor::apply_choice(bool may_join)
{
	const auto choice = read_take_over(context_.files, context_.config);
	const bool stays = choice && *choice == TakeOver::mine;
	const bool joins = may_join || (choice && *choice == TakeOver::cluster);
	if (!stays && !joins)
		return;
	is_choice_applied_ = true;
	// To join, neuwerkd restarts itself.
	const Result<> done =
		stays ? stay_apart(context_.files, context_.config) : std::unexpected(restart_process());
	if (!done)
		log::error(text("two clusters: neuwerkd has to be restarted: ", done.error().what));
}

} // namespace neuwerk::daemon
