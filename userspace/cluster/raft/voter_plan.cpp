// Steps of a plan, from what the leader sees.
#include "cluster/raft/voter_plan.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/pki.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

using consensus::Configuration;
using consensus::MemberChange;
using consensus::NodeId;

constexpr std::string_view remove_name = "remove";
constexpr std::string_view replace_name = "replace_voters";

std::string listed(const std::vector<std::string> &ids)
{
	std::string line;
	for (const std::string &id : ids)
		line += text(line.empty() ? "" : ", ", id);
	return line;
}

bool contains(const std::vector<NodeId> &nodes, NodeId node)
{
	return std::ranges::find(nodes, node) != nodes.end();
}

// Raft ids under which these nodes are, or were before they joined anew.
std::vector<NodeId> lives_of(const Situation &now, const std::vector<std::string> &ids)
{
	std::vector<NodeId> lives;
	for (const std::string &id : ids)
		if (const NodeRecord *node = now.find(id)) {
			lives.push_back(node->raft_id);
			for (const NodeId before : node->replaces_raft_ids)
				if (now.find_any_life(before) == node)
					lives.push_back(before);
		}
	return lives;
}

std::string name_of_node(const Situation &now, NodeId raft_id)
{
	const NodeRecord *node = now.find(raft_id);
	return node ? text(node->node_id, " (", node->endpoint, ')') : text("with raft id ", raft_id);
}

PlanStep wait(std::string words)
{
	return {.words = std::move(words)};
}

// The one change to the new voters. Whoever else votes and was not named, promoted meanwhile, goes on as a
// standby.
std::vector<MemberChange> change_to(const Situation &now, const std::vector<NodeId> &target,
				    const std::vector<NodeId> &evicted)
{
	const Configuration &members = now.status.configuration;
	std::vector<MemberChange> change;
	for (const NodeId node : target)
		if (!votes(members, node))
			change.push_back({MemberChange::Kind::add_voter, node});
	for (const NodeId node : members.voters) {
		if (contains(target, node))
			continue;
		const NodeRecord *record = now.find(node);
		const bool stays =
			record && record->status != NodeStatus::removed && !contains(evicted, node);
		change.push_back(
			{stays ? MemberChange::Kind::add_learner : MemberChange::Kind::remove, node});
	}
	for (const NodeId node : members.learners)
		if (contains(evicted, node))
			change.push_back({MemberChange::Kind::remove, node});
	return change;
}

// Who of the target that votes already is furthest; 0: nobody who can be reached.
NodeId heir_of(const Situation &now, const std::vector<NodeId> &target)
{
	NodeId heir = 0;
	consensus::Index furthest = 0;
	for (const auto &[node, progress] : now.status.members)
		if (contains(target, node) && votes(now.status.configuration, node) &&
		    now.has_caught_up(node) && progress.matched > furthest) {
			heir = node;
			furthest = progress.matched;
		}
	return heir;
}

// The leader goes: one who stays leads on. Where nobody of the new voters votes yet, one of them does first.
PlanStep hand_over(const Situation &now, const std::vector<NodeId> &target)
{
	if (const NodeId heir = heir_of(now, target); heir != 0)
		return {.kind = PlanStep::Kind::transfer,
			.heir = heir,
			.words = text("leadership goes to node ", name_of_node(now, heir))};
	for (const NodeId node : target)
		if (!votes(now.status.configuration, node))
			return {.kind = PlanStep::Kind::change,
				.change = {{MemberChange::Kind::add_voter, node}},
				.words = text("node ", name_of_node(now, node),
					      " becomes a voter, so that it can lead")};
	return wait("waits for a voter who stays and can lead: none is reachable and up to date");
}

} // namespace

std::string to_json(const VoterPlan &plan)
{
	return json_fields::Writer()
		.set("kind", plan.kind == VoterPlan::Kind::remove ? remove_name : replace_name)
		.set("voters", plan.voters)
		.set("evict", plan.evict)
		.set("actor", plan.actor)
		.set("started_ms", plan.started_ms)
		.set("why", plan.why)
		.json();
}

Result<VoterPlan> voter_plan_of(const state::Record &record)
{
	json_fields::Reader fields(record.value, text("plan of voters: ", record.key));
	const std::string kind = fields.text("kind");
	VoterPlan plan{.kind = kind == replace_name ? VoterPlan::Kind::replace : VoterPlan::Kind::remove,
		       .voters = fields.list("voters"),
		       .evict = fields.list("evict"),
		       .actor = fields.text("actor"),
		       .started_ms = fields.number("started_ms"),
		       .why = fields.text("why")};
	if ((kind != remove_name && kind != replace_name) ||
	    (plan.kind == VoterPlan::Kind::replace && plan.voters.empty()))
		fields.refuse("kind");
	if (auto checked = fields.check(); !checked)
		return std::unexpected(std::move(checked.error()));
	return plan;
}

std::string in_words(const VoterPlan &plan)
{
	std::string line = plan.kind == VoterPlan::Kind::replace ? text("voters become ", listed(plan.voters))
								 : text("remove node ", listed(plan.evict));
	if (plan.kind == VoterPlan::Kind::replace && !plan.evict.empty())
		line += text(", removing ", listed(plan.evict));
	if (plan.kind == VoterPlan::Kind::remove && !plan.voters.empty())
		line += text(", replaced by ", listed(plan.voters));
	return text(line, " (", plan.actor, ", since ", format_time_s(plan.started_ms / 1000), ')');
}

std::vector<NodeId> target_of(const Situation &now, const VoterPlan &plan)
{
	std::vector<NodeId> target;
	for (const std::string &id : plan.voters)
		if (const NodeRecord *node = now.find(id))
			target.push_back(node->raft_id);
	if (plan.kind == VoterPlan::Kind::remove) {
		const auto evicted = lives_of(now, plan.evict);
		const auto named = lives_of(now, plan.voters);
		for (const NodeId node : now.status.configuration.voters)
			if (!contains(evicted, node) && !contains(named, node))
				target.push_back(node);
	}
	std::ranges::sort(target);
	return target;
}

PlanStep next_step(const Situation &now, const VoterPlan &plan)
{
	const Configuration &members = now.status.configuration;
	if (now.status.role != consensus::Role::leader)
		return wait("the leader continues the plan");
	if (!members.outgoing.empty())
		return wait("waits for both the old and the new voters to agree");
	const auto target = target_of(now, plan);
	if (target.empty())
		return wait("no voter would be left: remove the plan's nodes one by one instead");
	for (const NodeId node : target)
		if (!members.holds(node))
			return {.kind = PlanStep::Kind::change,
				.change = {{MemberChange::Kind::add_learner, node}},
				.words = text("node ", name_of_node(now, node), " becomes a learner")};
	for (const NodeId node : target)
		if (!votes(members, node) && !now.has_caught_up(node))
			return wait(text("waits for node ", name_of_node(now, node),
					 now.reachable.contains(node)
						 ? " to catch up"
						 : ", which cannot be reached: start it, or remove it with "
						   "force, which ends this plan"));
	std::vector<MemberChange> change = change_to(now, target, lives_of(now, plan.evict));
	if (change.empty())
		return {.kind = PlanStep::Kind::finish, .words = "the new voters have taken over"};
	if (!now.has_majority(target))
		return wait("waits for a majority of the new voters to be reachable: start them, or "
			    "remove a lost one with force, which ends this plan");
	if (!contains(target, now.status.self))
		return hand_over(now, target);
	return {.kind = PlanStep::Kind::change, .change = std::move(change), .words = "the voters change"};
}

Result<std::vector<state::Operation>> plan_completion(const state::Record &plan_record,
						      const std::vector<state::Record> &nodes,
						      std::int64_t now_ms)
{
	const auto plan = voter_plan_of(plan_record);
	if (!plan)
		return std::unexpected(plan.error());
	const auto members = node_records_of(nodes);
	if (!members)
		return std::unexpected(members.error());
	std::vector<state::Operation> operations{state::require(plan_record.key, plan_record.revision)};
	for (std::size_t i = 0; i < nodes.size(); i++) {
		const NodeRecord &node = (*members)[i];
		if (node.status == NodeStatus::removed ||
		    std::ranges::find(plan->evict, node.node_id) == plan->evict.end())
			continue;
		const auto eviction = plan_eviction(nodes[i], plan->why, now_ms, raft_ids_of(*members));
		if (!eviction)
			return std::unexpected(eviction.error());
		operations.insert(operations.end(), eviction->begin(), eviction->end());
	}
	operations.push_back(state::erase(plan_record.key));
	return operations;
}

} // namespace neuwerk::cluster
