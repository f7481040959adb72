// What the daemon tells readiness, metrics and the other members about its records, its clock and its disk.
#include "daemon/daemon.h"

#include "base/disk_space.h"
#include "base/log.h"
#include "base/text.h"
#include "daemon/daemon_clock.h"
#include "daemon/diagnosis/metrics.h"

namespace neuwerk::daemon {

std::optional<ClusterFacts> Daemon::cluster_facts() const
{
	if (!config_.cluster)
		return std::nullopt;
	if (!is_serving_)
		return ClusterFacts{.fault = "the records of the cluster have not been received yet"};
	return membership_->facts();
}

StorageFacts Daemon::storage_facts() const
{
	StorageFacts facts;
	facts.free_bytes_min = std::uint64_t{config_.free_space_min_mib} << 20;
	if (const auto space = disk_space_of(config_.paths.state)) {
		facts.free_bytes = space->free_bytes;
		facts.total_bytes = space->total_bytes;
	}
	facts.is_open = is_serving_;
	facts.unfinished = unfinished_.summary();
	if (const std::string audit = facts.is_open ? observer_->missing() : ""; !audit.empty())
		facts.unfinished += text(facts.unfinished.empty() ? "" : "; ", "audit: ", audit);
	else if (!facts.is_open && !is_quarantined_ && facts.unfinished.empty())
		facts.unfinished = "the records are being opened";
	if (facts.is_open) {
		facts.is_slow = store_->status().disk.is_slow;
		return facts;
	}
	const std::lock_guard lock(damage_mutex_);
	facts.damage = damage_; // until the others' records are here
	return facts;
}

std::int64_t Daemon::agreed_ms() const
{
	return unix_ms() + clock_correction_ms_;
}

void Daemon::compare_with_members()
{
	if (!membership_)
		return;
	clock_correction_ms_ = membership_->clock().correction_ms;
	const api::Standing standing = membership_->standing();
	if (const auto news = leader_log_.look(standing.leader, standing.leads,
					       membership_->store().status().term, clock_.now()))
		log::write(news->level, news->line);
	const PolicyStatus status = control_.status();
	membership_->tell_policy({.enforced = status.enforced_revision,
				  .known = status.revision,
				  .fault = status.pending ? status.pending->last_error : status.unread});
}

void Daemon::add_numbers(Numbers &numbers) const
{
	if (!is_serving_)
		return; // of what is not open yet
	const consensus::Status status = store_->status();
	const state::Store::Size size = store_->size();
	numbers.store = {.is_leader = status.role == consensus::Role::leader,
			 .accepts_writes = status.accepts_writes,
			 .term = status.term,
			 .last_log_index = status.last_index,
			 .applied_index = status.applied_index,
			 .log_bytes = size.log_bytes,
			 .state_bytes = size.state_bytes,
			 .record_count = size.record_count,
			 .leader_changes = status.leader_change_count,
			 .stalls = status.stall_count,
			 .writes = status.disk.writes};
	if (membership_)
		numbers.cluster = membership_->numbers();
	numbers.audit = {.findings = observer_->finding_count().value_or(0),
			 .lost = observer_->lost_count(),
			 .uncounted = observation_->uncounted_packets(),
			 .transactions = observer_->transaction_count()};
	numbers.tally = tally_.snapshot();
}

} // namespace neuwerk::daemon
