// Computes the next membership change from the join tickets and the Raft configuration.
#include "cluster/raft/learner_promotion.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

using consensus::Configuration;
using consensus::MemberChange;
using consensus::NodeId;

bool is_member(const NodeRecord &node)
{
	return node.role == Role::voter && node.status != NodeStatus::removed;
}

// Returns the record of `node`'s predecessor under another node id: the machine lost its disk and returned at
// its address. Returns null if `old` belongs to `node` itself, or to a node that has since moved.
const NodeRecord *predecessor_of(const Situation &now, const NodeRecord &node, NodeId old)
{
	const NodeRecord *former = now.find(old);
	const bool is_other = former && is_member(*former) && former->node_id != node.node_id;
	return is_other && is_same_endpoint(former->endpoint, node.endpoint) ? former : nullptr;
}

// Whether the ticket names a node that is still a member at another address.
bool is_spared(const Situation &now, const NodeRecord &node, NodeId old)
{
	const NodeRecord *other = now.find(old);
	return other && is_member(*other) && !predecessor_of(now, node, old);
}

// A predecessor that has sent a message recently may only be moving to another address.
bool awaits_silence(const Situation &now, const NodeRecord &node)
{
	return std::ranges::any_of(node.replaces_raft_ids, [&](NodeId old) {
		return predecessor_of(now, node, old) && now.heard.contains(old);
	});
}

// Whether the machine was wiped again before activation. Its next incarnation is joining, and this one is
// gone.
bool has_successor(const Situation &now, const NodeRecord &node)
{
	return std::ranges::any_of(now.nodes, [&](const NodeRecord &next) {
		const auto &before = next.replaces_raft_ids;
		return is_member(next) && now.reachable.contains(next.raft_id) &&
		       std::ranges::find(before, node.raft_id) != before.end() &&
		       predecessor_of(now, next, node.raft_id);
	});
}

std::vector<MemberChange> predecessor_removals(const Situation &now, const NodeRecord &node)
{
	std::vector<MemberChange> change;
	for (const NodeId old : node.replaces_raft_ids)
		if (now.status.configuration.holds(old) && !is_spared(now, node, old))
			change.push_back({MemberChange::Kind::remove, old});
	return change;
}

// The change that makes the node a voter also removes its predecessors.
PromotionStep promotion(const Situation &now, const NodeRecord &node)
{
	PromotionStep step{.change = predecessor_removals(now, node), .activate = {}};
	step.change.insert(step.change.begin(), {MemberChange::Kind::add_voter, node.raft_id});
	for (const NodeId old : node.replaces_raft_ids)
		if (const NodeRecord *former = predecessor_of(now, node, old))
			step.words = text("node ", node.node_id, " takes the place of node ", former->node_id,
					  ", which is silent and had its address ", former->endpoint);
	return step;
}

// A node always gets its predecessor's vote, even if an operator has set more voters than are desired.
bool has_room(const Situation &now, const NodeRecord &node, std::size_t desired_voters)
{
	const Configuration &members = now.status.configuration;
	return members.voters.size() < desired_voters ||
	       std::ranges::any_of(node.replaces_raft_ids, [&](NodeId old) {
		       return votes(members, old) && !is_spared(now, node, old);
	       });
}

// A node is activated once its predecessors are removed. A plan may have promoted it without removing them.
PromotionStep use_up(const Situation &now, const NodeRecord &node, std::size_t place)
{
	if (node.status != NodeStatus::pending || awaits_silence(now, node))
		return {};
	PromotionStep step{.change = predecessor_removals(now, node), .activate = {}};
	if (!step.change.empty())
		return step;
	step.activate = place;
	for (const NodeId old : node.replaces_raft_ids) {
		if (const NodeRecord *former = predecessor_of(now, node, old))
			step.evict.push_back(static_cast<std::size_t>(former - now.nodes.data()));
		else if (is_spared(now, node, old))
			step.spare.push_back(old);
	}
	return step;
}

// Returns the next step for a pending node, or for a standby when a voter slot is free.
PromotionStep step_of(const Situation &now, std::size_t place, std::size_t desired_voters)
{
	const Configuration &members = now.status.configuration;
	const NodeRecord &node = now.nodes[place];
	if (votes(members, node.raft_id))
		return use_up(now, node, place);
	// An active node outside the configuration was never in it, or comes from a restored Store. It has to
	// join.
	if (!learns(members, node.raft_id)) {
		if (node.status == NodeStatus::pending)
			return {.change = {{MemberChange::Kind::add_learner, node.raft_id}}, .activate = {}};
		return {};
	}
	if (!now.has_caught_up(node.raft_id) || awaits_silence(now, node))
		return {};
	if (has_room(now, node, desired_voters))
		return promotion(now, node);
	return use_up(now, node, place); // it becomes a standby
}

// Swaps a lost voter and a standby in one change. If the lost node returns, it votes again once a slot is
// free.
PromotionStep relieve(const Situation &now)
{
	const Configuration &members = now.status.configuration;
	const auto heir = std::ranges::find_if(now.nodes, [&](const NodeRecord &node) {
		return is_member(node) && node.status == NodeStatus::active &&
		       learns(members, node.raft_id) && now.has_caught_up(node.raft_id);
	});
	const auto lost = std::ranges::find_if(members.voters, [&](NodeId voter) {
		return now.lost.contains(voter) && !now.reachable.contains(voter);
	});
	if (heir == now.nodes.end() || lost == members.voters.end() || !now.has_majority(members.voters))
		return {};
	return {.change = {{MemberChange::Kind::add_voter, heir->raft_id},
			   {MemberChange::Kind::add_learner, *lost}},
		.activate = {},
		.words = text(name_of_member(now, heir->raft_id), " votes instead of ",
			      name_of_member(now, *lost),
			      ", which was unreachable for too long and is now a standby")};
}

bool is_idle(const PromotionStep &step)
{
	return step.change.empty() && !step.activate;
}

} // namespace

bool learns(const Configuration &members, NodeId node)
{
	return std::ranges::find(members.learners, node) != members.learners.end();
}

bool votes(const Configuration &members, NodeId node)
{
	return std::ranges::find(members.voters, node) != members.voters.end();
}

const NodeRecord *Situation::find(std::string_view node_id) const
{
	const auto found = std::ranges::find(nodes, node_id, &NodeRecord::node_id);
	return found == nodes.end() ? nullptr : &*found;
}

const NodeRecord *Situation::find(NodeId raft_id) const
{
	const auto found = std::ranges::find(nodes, raft_id, &NodeRecord::raft_id);
	return found == nodes.end() ? nullptr : &*found;
}

const NodeRecord *Situation::find_any_life(NodeId raft_id) const
{
	if (const NodeRecord *node = find(raft_id))
		return node;
	const auto found = std::ranges::find_if(nodes, [raft_id](const NodeRecord &node) {
		const auto &before = node.replaces_raft_ids;
		return std::ranges::find(before, raft_id) != before.end();
	});
	return found == nodes.end() ? nullptr : &*found;
}

// Uses the match index, because an idle leader keeps a learner in the probe state after a snapshot.
bool Situation::has_caught_up(NodeId node) const
{
	return reachable.contains(node) &&
	       std::ranges::any_of(status.members, [&](const consensus::Status::Member &member) {
		       return member.node == node && member.progress.matched != 0 &&
			      member.progress.matched + caught_up_entries >= status.last_index;
	       });
}

bool Situation::has_majority(const std::vector<NodeId> &voters) const
{
	const auto heard =
		std::ranges::count_if(voters, [this](NodeId node) { return reachable.contains(node); });
	return static_cast<std::size_t>(heard) > voters.size() / 2;
}

std::string name_of_member(const Situation &now, NodeId member)
{
	const NodeRecord *node = now.find_any_life(member);
	return node ? text("node ", node->node_id, " (", node->endpoint, ')') : text("raft id ", member);
}

PromotionStep next_step(const Situation &now, std::size_t desired_voters, bool has_plan)
{
	const Configuration &members = now.status.configuration;
	if (now.status.role != consensus::Role::leader || !members.outgoing.empty())
		return {};
	for (std::size_t i = 0; i < now.nodes.size(); i++) {
		if (!is_member(now.nodes[i]) || has_successor(now, now.nodes[i]))
			continue;
		const PromotionStep step = step_of(now, i, desired_voters);
		if (!is_idle(step) && (!has_plan || step.activate))
			return step;
	}
	if (has_plan)
		return {};
	// Remove evicted nodes from the configuration, however the eviction began.
	for (const NodeRecord &node : now.nodes)
		if (node.status == NodeStatus::removed && members.holds(node.raft_id) &&
		    node.raft_id != now.status.self)
			return {.change = {{MemberChange::Kind::remove, node.raft_id}}, .activate = {}};
	return relieve(now);
}

} // namespace neuwerk::cluster
