// Rules and refusals of changes of the voters.
#include "cluster/raft/voter_requests.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <set>

namespace neuwerk::cluster {

namespace {

using consensus::NodeId;

constexpr std::size_t shown_id_bytes = 64; // of text that is no id

// The number that a UUID's 128 bits are.
std::string decimal_of(std::string_view uuid)
{
	__extension__ unsigned __int128 number = 0;
	for (const char c : uuid)
		if (c != '-')
			number = number << 4 | static_cast<unsigned>(hex_digit(c));
	std::string digits;
	do {
		digits.insert(digits.begin(), static_cast<char>('0' + static_cast<int>(number % 10)));
		number /= 10;
	} while (number != 0);
	return digits;
}

bool is_decimal(std::string_view id)
{
	constexpr std::size_t u128_digits = 39;
	return !id.empty() && id.size() <= u128_digits &&
	       std::ranges::all_of(id, [](char c) { return c >= '0' && c <= '9'; });
}

// The member that a person means; null: none. `what` opens the error for text that is no id.
Result<const NodeRecord *> look_up(const Situation &now, const std::string &id, std::string_view what)
{
	const auto uuid = crypto::canonical_uuid(id);
	if (!uuid && !is_decimal(id))
		return fail(ErrorKind::invalid_argument, text(what, ": ", id.substr(0, shown_id_bytes),
							      ": neither a UUID nor a decimal number"));
	for (const NodeRecord &node : now.nodes)
		if (node.role == Role::voter && node.status != NodeStatus::removed &&
		    (uuid ? node.node_id == *uuid
			  : text(node.raft_id) == id || decimal_of(node.node_id) == id))
			return &node;
	return nullptr;
}

// A former life is its node, too.
std::string name_of_voter(const Situation &now, NodeId voter)
{
	const NodeRecord *node = now.find_any_life(voter);
	return node ? node->node_id : text("raft id ", voter);
}

// Whether the plan cannot go on without this node, and has to.
bool is_awaited(const Situation &now, const VoterPlan &plan, const NodeRecord &node)
{
	if (std::ranges::find(plan.voters, node.node_id) != plan.voters.end())
		return !votes(now.status.configuration, node.raft_id) ||
		       !now.reachable.contains(node.raft_id);
	// A voter that the plan keeps, and that was lost since.
	const auto target = target_of(now, plan);
	return !now.has_majority(target) && std::ranges::any_of(target, [&](NodeId voter) {
		return !now.reachable.contains(voter) && name_of_voter(now, voter) == node.node_id;
	});
}

Result<> check_alone(const VoterRequest &request, const NodeRecord *removed)
{
	const auto &[now, standing, self, min_voters, force, actor, asked_ms] = request;
	if (standing && !(force && removed && is_awaited(now, *standing, *removed)))
		return fail(ErrorKind::conflict, text("membership_change_in_progress: ", in_words(*standing),
						      ": ", next_step(now, *standing).words));
	if (!now.status.configuration.outgoing.empty())
		return fail(ErrorKind::conflict, "membership_change_in_progress: the old and the new voters "
						 "have not both agreed yet: try again in a moment");
	return {};
}

// Who could vote at once; empty: nobody.
std::vector<std::string> caught_up_standby(const Situation &now)
{
	for (const NodeRecord &node : now.nodes)
		if (node.status == NodeStatus::active && learns(now.status.configuration, node.raft_id) &&
		    now.has_caught_up(node.raft_id))
			return {node.node_id};
	return {};
}

// A majority of the voters of now and of those to be has to agree; no force replaces it.
Result<VoterPlan> checked(const Situation &now, VoterPlan plan)
{
	if (auto fine = check_majority(now, now.status.configuration.voters, "voters"); !fine)
		return std::unexpected(std::move(fine.error()));
	if (auto fine = check_majority(now, target_of(now, plan), "voters that would be"); !fine)
		return std::unexpected(std::move(fine.error()));
	return plan;
}

} // namespace

Result<> check_majority(const Situation &now, const std::vector<NodeId> &voters, std::string_view which)
{
	if (now.has_majority(voters))
		return {};
	std::string lost;
	std::size_t reachable_count = voters.size();
	for (const NodeId voter : voters)
		if (!now.reachable.contains(voter)) {
			lost += text(lost.empty() ? "" : ", ", name_of_voter(now, voter));
			reachable_count--;
		}
	return fail(ErrorKind::unavailable,
		    text("membership change: no majority: ", voters.size() / 2 + 1, " of the ", voters.size(),
			 ' ', which, " have to agree, forced or not, and ", reachable_count,
			 " can be reached: start ", lost, " first"));
}

std::vector<std::string> voters_after(const Situation &now, const VoterPlan &plan)
{
	std::set<std::string> ids;
	for (const NodeId voter : target_of(now, plan))
		ids.insert(name_of_voter(now, voter));
	return {ids.begin(), ids.end()};
}

Result<VoterPlan> plan_removal(const VoterRequest &request, const std::string &id)
{
	const auto &[now, standing, self, min_voters, force, actor, asked_ms] = request;
	const auto node = look_up(now, id, "invalid node id");
	if (!node)
		return std::unexpected(node.error());
	if (!*node)
		return fail(ErrorKind::invalid_argument,
			    text("node ", id, " is not a voter: no member has this id"));
	if (auto fine = check_alone(request, *node); !fine)
		return std::unexpected(std::move(fine.error()));
	if ((*node)->node_id == self && !force)
		return fail(ErrorKind::invalid_argument, "self removal requires force=true");
	VoterPlan plan{.kind = VoterPlan::Kind::remove,
		       .voters = {},
		       .evict = {(*node)->node_id},
		       .actor = actor,
		       .started_ms = asked_ms,
		       .why = text("removed by ", actor, force ? ", with force" : "")};
	const std::size_t needed = std::min(min_voters, now.status.configuration.voters.size());
	std::size_t remaining = target_of(now, plan).size();
	if (remaining < needed) { // a standby would be promoted anyway, but only afterwards
		plan.voters = caught_up_standby(now);
		remaining = target_of(now, plan).size();
	}
	if (remaining < needed && !force)
		return fail(ErrorKind::invalid_argument,
			    text("removal would violate min_voters safety: remaining=", remaining,
				 ", min_voters=", min_voters));
	if (remaining == 0)
		return fail(ErrorKind::invalid_argument,
			    text("removal would leave no voter: node ", id, " is the only one"));
	return checked(now, std::move(plan));
}

Result<VoterPlan> plan_replacement(const VoterRequest &request, const std::vector<std::string> &ids)
{
	const auto &[now, standing, self, min_voters, force, actor, asked_ms] = request;
	std::set<std::string> voters;
	for (const std::string &id : ids) {
		const auto node = look_up(now, id, "invalid voter id");
		if (!node)
			return std::unexpected(node.error());
		if (!*node)
			return fail(ErrorKind::invalid_argument,
				    text("invalid voter id: ", id, ": no member has this id: join it first"));
		voters.insert((*node)->node_id);
	}
	if (auto fine = check_alone(request, nullptr); !fine)
		return std::unexpected(std::move(fine.error()));
	if (voters.size() < min_voters && !force)
		return fail(ErrorKind::invalid_argument,
			    text("replacement would violate min_voters safety: voters=", voters.size(),
				 ", min_voters=", min_voters));
	if (voters.empty() || voters.size() > voter_limit_count)
		return fail(ErrorKind::invalid_argument, text("replacement by ", voters.size(),
							      " voters: there are 1 to ", voter_limit_count));
	if (!voters.contains(self) && !force)
		return fail(ErrorKind::invalid_argument, "self removal requires force=true");
	VoterPlan plan{.kind = VoterPlan::Kind::replace,
		       .voters = {voters.begin(), voters.end()},
		       .evict = {},
		       .actor = actor,
		       .started_ms = asked_ms,
		       .why = text("replaced by ", actor, force ? ", with force" : "")};
	for (const NodeRecord &node : now.nodes)
		if (votes(now.status.configuration, node.raft_id) && !voters.contains(node.node_id))
			plan.evict.push_back(node.node_id);
	return checked(now, std::move(plan));
}

} // namespace neuwerk::cluster
