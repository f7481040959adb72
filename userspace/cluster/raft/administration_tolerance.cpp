// Publishes the failure tolerance on the leader, and reads it on the other members.
#include "cluster/raft/administration.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

constexpr std::string_view own_actor = "cluster";

bool leads(const consensus::Status &status)
{
	return status.role == consensus::Role::leader;
}

} // namespace

void Administration::tell_margin(const Situation &now)
{
	const consensus::Status &status = now.status;
	if (status.members.size() < 2 || !status.accepts_writes ||
	    !now.has_majority(status.configuration.voters))
		return; // there is no other member, or the record cannot be written
	const ToldMargin next{
		.leader = status.self, .term = status.term, .margin = failure_tolerance_of(now)};
	if (told_ && told_->term == next.term && told_->margin == next.margin)
		return;
	const Instant instant = parts_.clock();
	const bool is_better = told_ && next.margin.losses > told_->margin.losses;
	if (is_better && improved_ && instant - *improved_ < margin_period)
		return;
	if (!parts_.store.write(
		    {{state::put(std::string(key::margin), to_json(next))}, std::string(own_actor)}))
		return;
	told_ = next;
	if (is_better)
		improved_ = instant;
}

// A learner keeps its leader even after losing contact. A node that was partitioned or down has a stale
// record until it has caught up.
void Administration::follow(const consensus::Status &status, const std::vector<PeerStatus> &peers)
{
	if (leads(status))
		return;
	told_.reset();
	improved_.reset();
	const bool is_heard = std::ranges::any_of(peers, [&status](const PeerStatus &peer) {
		return peer.node == status.leader && peer.connected;
	});
	const consensus::NodeId leader = is_heard ? status.leader : 0;
	{
		const std::lock_guard lock(mutex_);
		if (followed_.leader == leader && followed_.term == status.term)
			return;
		followed_ = {};
	}
	if (leader == 0 || !parts_.store.read_barrier())
		return;
	const std::lock_guard lock(mutex_);
	followed_ = {.leader = leader, .term = status.term, .since = parts_.clock()};
}

// Returns nullopt if this leader publishes no failure tolerance.
std::optional<Margin> Administration::told_margin(const consensus::Status &status) const
{
	Margin unknown{0, "one more loss may stop writes: the leader has not told yet who keeps up"};
	Followed followed;
	{
		const std::lock_guard lock(mutex_);
		followed = followed_;
	}
	if (followed.leader != status.leader || followed.term != status.term)
		return unknown;
	const auto record = parts_.store.get(key::margin);
	const auto told = record && *record ? told_margin_of(**record) : fail(ErrorKind::not_found, "");
	if (told && told->leader == status.leader && told->term == status.term)
		return told->margin;
	return parts_.clock() - followed.since < margin_patience ? std::optional(unknown) : std::nullopt;
}

Margin Administration::margin() const
{
	auto now = situation();
	if (!now)
		return {0, text("one more loss may stop writes: ", now.error().what)};
	consensus::Status &status = now->status;
	if (!leads(status) && !now->reachable.contains(status.leader))
		status.leader = 0;
	Margin own = failure_tolerance_of(*now);
	if (leads(status) || status.leader == 0)
		return own;
	const Margin told = told_margin(status).value_or(own);
	return own.losses < told.losses ? own : told;
}

} // namespace neuwerk::cluster
