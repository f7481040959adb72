// Detects a cluster id or epoch mismatch with a seed, and describes the fix.
#include "controller/recovery/seed_watch.h"

#include "base/text.h"

namespace neuwerk::daemon {

namespace {

std::string two_clusters(const OwnCluster &own, const SeenSeed &seen)
{
	return text("two clusters: cluster.join_seed ", seen.seed, " belongs to cluster ",
		    seen.member.cluster_id, ", this node is alone in cluster ", own.cluster_id);
}

std::string choice_between(const OwnCluster &own)
{
	return text(": `neuwerkctl node take-over cluster` joins the seed's cluster and sets aside this "
		    "node's data (",
		    own.made,
		    "); `neuwerkctl node take-over mine` keeps it, and the nodes of the other cluster join "
		    "this one");
}

} // namespace

bool is_same_cluster(const OwnCluster &own, const cluster::NodeSubject &member)
{
	return member.cluster_id == own.cluster_id && member.epoch == own.epoch;
}

SeedMismatch compare_with_seed(const OwnCluster &own, const SeenSeed &seen)
{
	const cluster::NodeSubject &member = seen.member;
	if (is_same_cluster(own, member))
		return {};
	if (member.cluster_id == own.cluster_id && member.epoch < own.epoch)
		return {.what = text("cluster.join_seed ", seen.seed,
				     " is still in the epoch from before this cluster was restored: on that "
				     "node, run `neuwerkctl node reset-identity`, then start it with a seed "
				     "of this cluster")};
	if (member.cluster_id == own.cluster_id)
		return {.what = text("this cluster was restored, and cluster.join_seed ", seen.seed,
				     " is in its new epoch: on this node, run `neuwerkctl node "
				     "reset-identity`, then start neuwerkd"),
			.is_fault = own.is_alone};
	if (!own.is_alone)
		return {.what = text("cluster.join_seed ", seen.seed, " belongs to another cluster, ",
				     member.cluster_id, ": correct it")};
	if (own.stays_apart)
		return {.what = text(two_clusters(own, seen),
				     " and is set to stay in it: on the nodes of the other cluster, set "
				     "cluster.join_seed to this node and run `neuwerkctl node take-over "
				     "cluster`; on this node, remove cluster.join_seed")};
	if (own.made.empty())
		return {.what = text(two_clusters(own, seen),
				     ": it has no records of its own and joins automatically"),
			.is_fault = true,
			.has_choice = true,
			.may_join = true};
	return {.what = text(two_clusters(own, seen), choice_between(own)),
		.is_fault = true,
		.has_choice = true};
}

std::optional<SeenSeed> find_foreign_seed(const std::vector<std::string> &seeds, const OwnCluster &own,
					  const SeedProbe &probe)
{
	for (const std::string &seed : seeds) {
		const auto member = probe(cluster::cluster_listener_of(seed));
		if (member && !is_same_cluster(own, *member))
			return SeenSeed{seed, *member};
	}
	return std::nullopt;
}

SeedWatch::SeedWatch(Dependencies deps) : deps_(std::move(deps))
{
	thread_.start(period, [this] { probe_if_due(); });
}

SeedWatch::~SeedWatch()
{
	is_stopping_ = true;
}

SeedMismatch SeedWatch::mismatch() const
{
	const std::lock_guard lock(mutex_);
	return mismatch_;
}

void SeedWatch::probe_if_due()
{
	if (SystemClock().now() < due_)
		return;
	bool is_known = false;
	OwnCluster own = deps_.own();
	const auto foreign_seed = find_foreign_seed(
		deps_.seeds(), own, [&](const std::string &listener) -> Result<cluster::NodeSubject> {
			if (is_stopping_)
				return fail(ErrorKind::unavailable, "stopped");
			auto member = deps_.probe(listener);
			is_known = is_known || member;
			return member;
		});
	if (foreign_seed && own.is_alone)
		own.made = deps_.made();
	if (is_known && !foreign_seed)
		due_ = SystemClock().now() + slow_period;
	const std::lock_guard lock(mutex_);
	mismatch_ = foreign_seed ? compare_with_seed(own, *foreign_seed) : SeedMismatch{};
}

} // namespace neuwerk::daemon
