// Leadership that goes to another node, given or lost: to whom, and what becomes of the writes meanwhile.
//
//   transfer ──► the core takes no proposals ──► the next leader is known ──► they go to that one
//                what arrives stays queued       or the transfer was given up, and they go on here
//
//   a leader was given them, and is none any more ──► the next one commits them with its first entry, or
//                                                     nobody will; while there is none, nobody waits for long
#include "base/text.h"
#include "store/consensus/engine.h"

#include "store/consensus/leader_timeout.h"

#include <algorithm>
#include <tuple>

namespace neuwerk::consensus {

namespace {

using std::chrono::steady_clock;

// How often somebody is asked, at most.
constexpr Duration hand_over_period = std::chrono::seconds(1);
// The core gives a transfer up after one election timeout; the vote of the next leader takes another at most.
constexpr int hold_elections = 2;

// Entries that a follower may lack and still keeps up: a turn's worth.
constexpr Index way_entries = 256;

// Whether the office is still to be offered to somebody in this round, see transfer_to_furthest().
bool has_more_heirs(const Status &now, NodeId asked)
{
	return std::ranges::any_of(now.configuration.voters,
				   [&](NodeId voter) { return voter != now.self && voter > asked; });
}

} // namespace

// Whoever is asked may have no room either, and declines: the core waits for it for an election timeout. Then
// the next one is asked; after the last one there is a pause.
bool Engine::hand_over()
{
	const auto now = steady_clock::now();
	if (role_ != Role::leader || is_alone() || now < next_hand_over_)
		return false;
	if (now > next_hand_over_ + options_.timing.election)
		asked_to_lead_ = 0; // another round
	const bool is_asked = transfer_to_furthest().has_value();
	next_hand_over_ = now + (has_more_heirs(*status_, asked_to_lead_)
					 ? options_.timing.election
					 : std::max(hand_over_period, options_.timing.election));
	return is_asked;
}

// Of several that are as far, the one after whom was asked last. Who keeps up is as far as this node: what is
// on its way to it arrives before the office does.
Result<> Engine::transfer_to_furthest()
{
	const Status now = driver_->status();
	const auto rank = [&](const Status::Member &member) {
		const Progress &progress = member.progress;
		const bool keeps_up =
			progress.is_recently_active && progress.matched + way_entries >= now.last_index;
		return std::tuple(keeps_up ? now.last_index : progress.matched, member.node > asked_to_lead_,
				  -member.node);
	};
	const Status::Member *best = nullptr;
	for (const Status::Member &member : now.members)
		if (member.node != now.self && now.configuration.votes(member.node) &&
		    (!best || rank(member) > rank(*best)))
			best = &member;
	if (!best)
		return fail(ErrorKind::conflict,
			    "transfer: this node is not the leader, or there is no other voter");
	asked_to_lead_ = best->node;
	return transfer_to(best->node);
}

Result<> Engine::transfer_to(NodeId node)
{
	auto asked = driver_->transfer_to(node);
	if (asked)
		holds_until_ = steady_clock::now() + hold_elections * options_.timing.election;
	return asked;
}

bool Engine::holds_commands() const
{
	const auto now = steady_clock::now();
	const auto asks_on = [&] { // one has declined the office, the next one is asked in a moment
		return role_ == Role::leader && now < next_hand_over_ &&
		       has_more_heirs(*status_, asked_to_lead_) && !has_room();
	};
	return !is_alone() && (now < holds_until_ || asks_on());
}

// Before this turn's messages leave and before its writes, which a slow disk may take long over: a new leader
// has to know of its office when others do, and requests shall find it at once.
void Engine::tell_next_leader()
{
	const NodeId leader = driver_->leader();
	if (leader != status_->leader) {
		publish();
		const bool waits_for_election =
			leader == 0 && leader_ != 0; // not for the first one at a start
		waiting_.limit(waits_for_election ? steady_clock::now() +
							    patience_without_leader * options_.timing.election
						  : steady_clock::time_point::max());
	}
	if (leader == 0)
		return;
	waiting_.begin_term(status_->term);
	if (machine_.applied_term() == status_->term)
		waiting_.end_earlier_terms(
			{ErrorKind::unavailable,
			 "write: another leader came before it was agreed on; it may still "
			 "take effect: ask before repeating it"});
}

} // namespace neuwerk::consensus
