// Accumulates each member's silent and unreachable time between polls.
#include "cluster/raft/reachability.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

constexpr Duration due_period = std::chrono::seconds(1);

} // namespace

void Attendance::look(const consensus::Status &status, const std::vector<PeerStatus> &peers, Instant now)
{
	const std::lock_guard lock(mutex_);
	if (status.role != consensus::Role::leader) {
		term_ = 0;
		return;
	}
	if (term_ != status.term) {
		term_ = status.term;
		absences_.clear();
		looked_ = next_due_since_ = now;
		due_ = next_due_ = status.last_index;
	}
	const Duration passed = std::min(now - looked_, look_longest);
	looked_ = now;
	if (now - next_due_since_ >= due_period) {
		due_ = next_due_;
		next_due_ = status.last_index;
		next_due_since_ = now;
	}
	for (const auto &[node, progress] : status.members) {
		const auto peer = std::ranges::find(peers, node, &PeerStatus::node);
		const bool is_reached = node == status.self || (peer != peers.end() && peer->connected);
		const std::uint64_t received = peer == peers.end() ? 0 : peer->received;
		const auto [entry, is_new] = absences_.try_emplace(node, Absence{.received = received});
		Absence &absence = entry->second;
		const bool is_heard = is_reached || is_new || received != absence.received;
		absence.received = received;
		absence.unheard = is_heard ? Duration{} : absence.unheard + passed;
		absence.unreached = is_reached || is_new ? Duration{} : absence.unreached + passed;
	}
}

void Attendance::add_to(Situation &now) const
{
	const std::lock_guard lock(mutex_);
	now.due = due_;
	for (const auto &[node, progress] : now.status.members) {
		const auto found = absences_.find(node);
		const Absence absence = found == absences_.end() ? Absence{} : found->second;
		if (absence.unheard < silence_min)
			now.heard.insert(node);
		if (absence.unreached >= lost_after)
			now.lost.insert(node);
	}
}

} // namespace neuwerk::cluster
