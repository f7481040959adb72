// Who the members are, and what operators ask to change about them.
#include "cluster/raft/administration.h"

#include "base/log.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

Result<Situation> Administration::situation() const
{
	Situation now{.status = parts_.store.status(), .nodes = {}, .reachable = {parts_.self.raft_id}};
	const auto records = parts_.store.list(key::nodes);
	auto nodes = records ? node_records_of(*records) : std::unexpected(records.error());
	if (!nodes)
		return std::unexpected(std::move(nodes.error()));
	now.nodes = std::move(*nodes);
	for (const PeerStatus &peer : parts_.peers()) {
		if (peer.connected)
			now.reachable.insert(peer.node);
		if (peer.is_unheard)
			now.unheard.insert(peer.node);
	}
	if (parts_.present)
		for (const consensus::Present &other : parts_.present())
			if (other.standing.has_forgotten)
				now.set_back.insert(other.node);
	attendance_.add_to(now);
	return now;
}

Result<std::optional<Administration::Standing>> Administration::standing() const
{
	auto record = parts_.store.get(key::plan);
	if (!record)
		return std::unexpected(std::move(record.error()));
	if (!*record)
		return std::nullopt;
	auto plan = voter_plan_of(**record);
	if (!plan)
		return std::unexpected(std::move(plan.error()));
	return Standing{std::move(**record), std::move(*plan)};
}

Result<std::vector<MemberView>> Administration::members() const
{
	const auto now = situation();
	if (!now)
		return std::unexpected(now.error());
	const consensus::Status &status = now->status;
	const std::vector<PeerStatus> peers = parts_.peers();
	std::vector<MemberView> members;
	for (const NodeRecord &node : now->nodes) {
		if (node.role != Role::voter || node.status == NodeStatus::removed)
			continue;
		MemberView view{.record = node,
				.standing = MemberView::Standing::outside,
				.matched = {},
				.link = {},
				.is_self = node.node_id == parts_.self.node_id};
		if (status.configuration.votes(node.raft_id))
			view.standing = MemberView::Standing::voter;
		else if (status.configuration.holds(node.raft_id))
			view.standing = MemberView::Standing::learner;
		if (status.leader != 0 && status.leader == node.raft_id)
			view.standing = MemberView::Standing::leader;
		for (const auto &[raft_id, progress] : status.members)
			if (raft_id == node.raft_id)
				view.matched = progress.matched;
		if (const auto peer = std::ranges::find(peers, node.raft_id, &PeerStatus::node);
		    peer != peers.end())
			view.link = *peer;
		members.push_back(std::move(view));
	}
	std::ranges::stable_partition(members, [](const MemberView &member) {
		return member.standing == MemberView::Standing::leader;
	});
	return members;
}

Result<std::vector<std::string>> Administration::removed() const
{
	const auto now = situation();
	if (!now)
		return std::unexpected(now.error());
	std::vector<std::string> removed;
	for (const NodeRecord &node : now->nodes)
		if (node.role == Role::voter && node.status == NodeStatus::removed)
			removed.push_back(node.node_id);
	return removed;
}

Result<std::string> Administration::plan() const
{
	const auto plan = standing();
	if (!plan)
		return std::unexpected(plan.error());
	if (!*plan)
		return "";
	const auto now = situation();
	if (!now)
		return std::unexpected(now.error());
	return text(in_words((*plan)->plan), ": ", next_step(*now, (*plan)->plan).words);
}

// The situation as nobody else can have changed it before this call.
Result<Situation> Administration::lead() const
{
	const consensus::Status status = parts_.store.status();
	const std::size_t voters = status.configuration.voters.size();
	if (status.role != consensus::Role::leader && status.leader != 0)
		return fail(ErrorKind::unavailable,
			    text("membership change: this node does not lead, raft id ", status.leader,
				 " does: ask there"));
	if (status.role != consensus::Role::leader)
		return fail(
			ErrorKind::unavailable,
			text("membership change: no leader: ", voters / 2 + 1, " of the ", voters,
			     " voters have to agree, forced or not: start those that are down; where they "
			     "are lost for good, restore a backup as a new cluster"));
	auto now = situation();
	if (!now)
		return now;
	if (auto fine = check_majority(*now, now->status.configuration.voters, "voters"); !fine)
		return std::unexpected(std::move(fine.error()));
	if (const auto applied = parts_.store.read_barrier(); !applied)
		return std::unexpected(applied.error());
	return situation();
}

Result<std::vector<std::string>> Administration::begin(const Judge &judge, bool force,
						       const std::string &actor)
{
	const auto now = lead();
	if (!now)
		return std::unexpected(now.error());
	const auto before = standing();
	if (!before)
		return std::unexpected(before.error());
	const std::optional<VoterPlan> old = *before ? std::optional((*before)->plan) : std::nullopt;
	const auto plan = judge({.now = *now,
				 .standing = old,
				 .self = parts_.self.node_id,
				 .min_voters = parts_.min_voters,
				 .force = force,
				 .actor = actor,
				 .asked_ms = parts_.now_ms()});
	if (!plan)
		return std::unexpected(plan.error());
	const auto written = parts_.store.write(
		{{state::require(std::string(key::plan), *before ? (*before)->record.revision : 0),
		  state::put(std::string(key::plan), to_json(*plan))},
		 actor});
	if (!written && written.error().kind == ErrorKind::conflict)
		return fail(ErrorKind::conflict, "membership_change_in_progress: another request changed the "
						 "members first; check the members and retry");
	if (!written)
		return std::unexpected(written.error());
	if (old)
		log::warning(text("members: ended by ", actor, ": ", in_words(*old)));
	return voters_after(*now, *plan);
}

Result<std::vector<std::string>> Administration::remove(const std::string &id, bool force,
							const std::string &actor)
{
	return begin([&](const VoterRequest &request) { return plan_removal(request, id); }, force, actor);
}

Result<std::vector<std::string>> Administration::replace_voters(const std::vector<std::string> &ids,
								bool force, const std::string &actor)
{
	return begin([&](const VoterRequest &request) { return plan_replacement(request, ids); }, force,
		     actor);
}

} // namespace neuwerk::cluster
