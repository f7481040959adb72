// What the leader does for the members by itself, and what every node does about removed ones.
#include "cluster/raft/administration.h"

#include "base/address.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/pki/pki.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

constexpr std::string_view own_actor = "cluster";
constexpr std::int64_t ms_per_s = 1000;

// A clock that was set back does not put it off.
bool is_due(const std::optional<std::int64_t> &last_ms, std::int64_t now_ms, std::int64_t period_ms)
{
	return !last_ms || now_ms < *last_ms || now_ms - *last_ms >= period_ms;
}

} // namespace

// Once each: the same comes several times a second.
void Administration::say(const std::string &words)
{
	if (words != said_ && !words.empty())
		log::info(text("members: ", words));
	said_ = words;
}

void Administration::complain(const std::string &fault)
{
	const std::int64_t now_ms = parts_.now_ms();
	if (!is_due(complained_ms_, now_ms, fault_period_ms))
		return;
	complained_ms_ = now_ms;
	log::error(text("members: ", fault));
}

void Administration::tick()
{
	const consensus::Status status = parts_.store.status();
	const std::vector<PeerStatus> peers = parts_.peers();
	attendance_.look(status, peers, parts_.clock());
	follow(status, peers);
	if (status.role != consensus::Role::leader) {
		said_.clear();
		return;
	}
	turn_ca();
	const auto now = situation();
	if (!now)
		return complain(now.error().what);
	const auto plan = standing();
	if (!plan)
		return complain(text(plan.error().what, plan_remedy));
	look_after_tickets(*now, plan->has_value());
	if (*plan)
		go_on(**plan, *now);
	raise_feature_level(*now);
	tell_margin(*now);
	prune();
}

// The cluster may use what every member understands, once the last of them was upgraded; never less again:
// the log may hold such commands.
void Administration::raise_feature_level(const Situation &now)
{
	std::uint32_t level = parts_.feature_level;
	const std::vector<PeerStatus> peers = parts_.peers();
	for (const NodeRecord &node : now.nodes) {
		if (node.status == NodeStatus::removed || node.role != Role::voter ||
		    node.raft_id == parts_.self.raft_id)
			continue;
		const auto peer = std::ranges::find(peers, node.raft_id, &PeerStatus::node);
		level = std::min(level, peer == peers.end() ? 0 : peer->feature_level); // 0: not heard yet
	}
	const auto record = parts_.store.get(key::feature_level);
	if (!record || !*record || level <= parse_number((*record)->value, UINT32_MAX).value_or(UINT32_MAX))
		return;
	const auto raised =
		parts_.store.write({{state::require(std::string(key::feature_level), (*record)->revision),
				     state::put(std::string(key::feature_level), std::to_string(level))},
				    std::string(own_actor)});
	if (raised)
		log::info(text("members: all of them understand feature level ", level));
}

void Administration::look_after_tickets(const Situation &now, bool has_plan)
{
	const PromotionStep step = next_step(now, parts_.desired_voters, has_plan);
	if (!step.change.empty() && parts_.store.consensus().change_members(step.change) &&
	    !step.words.empty())
		log::warning(text("members: ", step.words));
	if (step.activate)
		activate(step, now);
}

void Administration::activate(const PromotionStep &step, const Situation &now)
{
	const NodeRecord &node = now.nodes[*step.activate];
	const auto record = parts_.store.get(node_key(node.node_id));
	if (!record || !*record)
		return;
	Formers formers{.evicted = {}, .spared = step.spare};
	for (const std::size_t place : step.evict) {
		auto former = parts_.store.get(node_key(now.nodes[place].node_id));
		if (!former || !*former)
			return;
		formers.evicted.push_back(std::move(**former));
	}
	auto activation = plan_activation(**record, node.raft_id, parts_.now_ms(), formers);
	if (!activation || !parts_.store.write({std::move(*activation), std::string(own_actor)}))
		return;
	log::info(text("members: node ", node.node_id,
		       votes(now.status.configuration, node.raft_id) ? " votes now" : " is a standby"));
	for (const std::size_t place : step.evict)
		log::warning(text("members: node ", now.nodes[place].node_id, " is removed: node ",
				  node.node_id, " has its address ", node.endpoint));
}

void Administration::go_on(const Standing &standing, const Situation &now)
{
	const PlanStep step = next_step(now, standing.plan);
	say(text(in_words(standing.plan), ": ", step.words));
	carry_out(step, standing);
}

void Administration::carry_out(const PlanStep &step, const Standing &standing)
{
	consensus::ConsensusEngine &engine = parts_.store.consensus();
	switch (step.kind) {
	case PlanStep::Kind::wait:
		return;
	case PlanStep::Kind::change: // refused while the change before is not applied
		(void)engine.change_members(step.change);
		return;
	case PlanStep::Kind::transfer:
		if (const std::int64_t now_ms = parts_.now_ms();
		    is_due(transferred_ms_, now_ms, transfer_period_ms)) {
			transferred_ms_ = now_ms;
			(void)engine.transfer_leadership(step.heir);
		}
		return;
	case PlanStep::Kind::finish:
		break;
	}
	const auto nodes = parts_.store.list(key::nodes);
	auto end = nodes ? plan_completion(standing.record, *nodes, parts_.now_ms())
			 : std::unexpected(nodes.error());
	if (!end)
		return say(end.error().what);
	if (const auto written = parts_.store.write({std::move(*end), standing.plan.actor}); !written)
		return say(written.error().what);
	log::info(text("members: done: ", in_words(standing.plan)));
}

void Administration::prune()
{
	const std::int64_t now_ms = parts_.now_ms();
	if (!is_due(pruned_ms_, now_ms, prune_period_ms))
		return;
	const auto revoked = parts_.store.list(key::revoked);
	if (!revoked)
		return;
	std::vector<state::Operation> old = plan_prune(*revoked, now_ms / ms_per_s);
	if (old.size() > state::operations_limit)
		old.resize(state::operations_limit); // the rest in an hour
	if (old.empty() || parts_.store.write({std::move(old), std::string(own_actor)}))
		pruned_ms_ = now_ms;
}

void Administration::close_removed()
{
	const auto records = parts_.store.list(key::nodes);
	if (!records)
		return;
	for (const state::Record &record : *records) {
		const auto node = node_record_of(record);
		if (!node || node->status != NodeStatus::removed || node->raft_id == parts_.self.raft_id)
			continue;
		if (int &count = closings_[node->raft_id]; count < closing_count) {
			count++;
			parts_.close_peer(node->raft_id);
		}
	}
}

} // namespace neuwerk::cluster
