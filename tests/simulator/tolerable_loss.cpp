// Counts the voters that would detect a rollback, and those that could elect a leader without the lost state.
#include "simulator/tolerable_loss.h"

#include <algorithm>

namespace neuwerk::simulator {

namespace {

struct Voters {
	std::vector<NodeId> ids;
	// The size of the smallest configuration that a pending membership change can produce.
	std::size_t fewest = 0;

	[[nodiscard]] std::size_t majority() const
	{
		return fewest / 2 + 1;
	}
};

// Returns no voters unless all members use the same configuration.
Voters voters_of(Cluster &cluster)
{
	const Configuration &newest = cluster.witness.configuration_at(cluster.witness.last_applied());
	for (const Slot &slot : cluster.slots)
		if (newest.holds(slot.node->id()) && slot.node->status().configuration != newest)
			return {};
	if (!newest.outgoing.empty())
		return {};
	const std::size_t count = newest.voters.size();
	constexpr std::size_t leave_at_once = 2, stay = 3; // members.cpp
	const bool may_shrink = cluster.flags.membership && count > stay;
	return {newest.voters, may_shrink ? std::max(stay, count - leave_at_once) : count};
}

bool has_forgotten(Cluster &cluster, NodeId voter)
{
	const Slot *slot = cluster.slot_of(voter);
	return !slot || slot->set_back_to;
}

// Counts the voters that would not detect the rollback of `member`, including `member` and `lost`.
std::size_t unaware_of(Cluster &cluster, const Voters &voters, NodeId member, const Marks &copy, NodeId lost)
{
	return static_cast<std::size_t>(std::ranges::count_if(voters.ids, [&](NodeId voter) {
		if (voter == member || voter == lost || has_forgotten(cluster, voter))
			return true;
		const Recollection *recollection = cluster.slot_of(voter)->node->recollection();
		return !recollection->saved_marks_of(member).exposes(copy);
	}));
}

// Whether an intact majority remains without `lost`, and would detect every rollback.
bool can_do_without(Cluster &cluster, const Voters &voters, NodeId lost)
{
	const auto is_gone = [&](NodeId voter) { return voter == lost || has_forgotten(cluster, voter); };
	const auto gone = static_cast<std::size_t>(std::ranges::count_if(voters.ids, is_gone));
	if (voters.ids.empty() || gone > (voters.fewest - 1) / 2)
		return false;
	return std::ranges::all_of(cluster.slots, [&](const Slot &slot) {
		return !slot.set_back_to || unaware_of(cluster, voters, slot.node->id(), *slot.set_back_to,
						       lost) < voters.majority();
	});
}

// Whether the other voters form a majority with all of the node's entries, and it has not voted since the
// copy.
bool misses_nothing(Cluster &cluster, const Voters &voters, const Slot &slot, const DiskCopy &copy)
{
	const Node &node = *slot.node;
	const consensus::Status &was = node.status();
	if (node.died_in_turn() || was.term != copy.marks.term ||
	    cluster.witness.member(node.body()).votes != copy.witnessed.votes)
		return false;
	const auto holds_all = [&](NodeId voter) {
		return voter != node.id() && !has_forgotten(cluster, voter) &&
		       cluster.slot_of(voter)->node->status().commit_index >= was.last_index;
	};
	return static_cast<std::size_t>(std::ranges::count_if(voters.ids, holds_all)) >=
	       voters.ids.size() / 2 + 1;
}

} // namespace

Loss loss_by(Cluster &cluster, const Slot &slot, const DiskCopy &copy)
{
	const Voters voters = voters_of(cluster);
	const NodeId id = slot.node->id();
	if (!can_do_without(cluster, voters, id))
		return Loss::too_much;
	if (unaware_of(cluster, voters, id, copy.marks, id) < voters.majority())
		return Loss::voice;
	return misses_nothing(cluster, voters, slot, copy) ? Loss::entries : Loss::too_much;
}

bool may_lose(Cluster &cluster, const Slot &slot)
{
	return can_do_without(cluster, voters_of(cluster), slot.node->id());
}

} // namespace neuwerk::simulator
