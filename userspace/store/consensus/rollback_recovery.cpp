// Decides whether a rolled-back member waits, supports one candidate, or rejoins under a new raft id.
#include "store/consensus/rollback_recovery.h"

#include <algorithm>
#include <set>
#include <tuple>

namespace neuwerk::consensus {

namespace {

bool is_about_votes(MessageKind kind)
{
	switch (kind) {
	case MessageKind::request_vote:
	case MessageKind::request_vote_response:
	case MessageKind::request_pre_vote:
	case MessageKind::request_pre_vote_response:
	case MessageKind::timeout_now:
		return true;
	default:
		return false;
	}
}

// The member may have cast such a vote before the rollback.
bool is_vote_until(Term term, const Message &message)
{
	return message.term <= term && (message.kind == MessageKind::request_vote ||
					message.kind == MessageKind::request_vote_response);
}

bool asks_for_votes(MessageKind kind)
{
	return kind == MessageKind::request_vote || kind == MessageKind::request_pre_vote;
}

bool votes(NodeId node, const Standing &standing)
{
	return std::ranges::find(standing.voters, node) != standing.voters.end();
}

// Only voters count, because a learner keeps reporting a leader that is long gone.
bool is_led(const Present &other)
{
	return other.standing.leader != 0 && votes(other.node, other.standing);
}

// Each member's configuration may name a voter that the other members do not know.
std::vector<NodeId> missing_of(NodeId self, const Standing &own, const std::vector<Present> &others)
{
	std::set<NodeId> voters(own.voters.begin(), own.voters.end());
	for (const Present &other : others)
		voters.insert(other.standing.voters.begin(), other.standing.voters.end());
	voters.erase(self);
	for (const Present &other : others)
		if (other.standing.last_index != 0) // an older release reports no Raft state
			voters.erase(other.node);
	return {voters.begin(), voters.end()};
}

// Returns the voter with the most up-to-date log, or 0 if none votes. Equal inputs give the same choice on
// every member.
NodeId furthest_of(NodeId self, const Standing &own, const std::vector<Present> &others)
{
	using Rank = std::tuple<Term, Index, bool, NodeId>;
	const auto rank = [](NodeId node, const Standing &standing) {
		return votes(node, standing)
			       ? Rank(standing.last_term, standing.last_index, !standing.has_forgotten, node)
			       : Rank();
	};
	Rank best = rank(self, own);
	for (const Present &other : others)
		best = std::max(best, rank(other.node, other.standing));
	return std::get<3>(best);
}

bool is_majority(const std::vector<NodeId> &voters, NodeId self, const std::set<NodeId> &reporters)
{
	const auto count = std::ranges::count_if(
		voters, [&](NodeId voter) { return voter == self || reporters.contains(voter); });
	return 2 * static_cast<std::size_t>(count) > voters.size();
}

} // namespace

// The node's own configuration may be so old that none of its members is left.
Voice startup_filter(NodeId self, const Configuration &own, const std::vector<Present> &others,
		     const std::set<NodeId> &reporters, bool is_late)
{
	if (own.voters.empty())
		return {}; // a joining node has no state to lose
	const bool has_majority = (is_majority(own.voters, self, reporters) &&
				   (own.outgoing.empty() || is_majority(own.outgoing, self, reporters))) ||
				  std::ranges::any_of(others, [&](const Present &other) {
					  return votes(other.node, other.standing) &&
						 is_majority(other.standing.voters, self, reporters);
				  });
	if (!has_majority)
		return {Voice::Reach::nobody};
	const auto has_judged = [&](NodeId voter) { return voter == self || reporters.contains(voter); };
	const bool are_all =
		std::ranges::all_of(own.voters, has_judged) && std::ranges::all_of(own.outgoing, has_judged);
	return {are_all || is_late ? Voice::Reach::all : Voice::Reach::all_but_votes};
}

bool Voice::takes(const Message &message) const
{
	switch (reach) {
	case Reach::all:
		return true;
	case Reach::all_but_votes:
		return !is_about_votes(message.kind);
	case Reach::only:
		return !is_vote_until(after_term, message) &&
		       (whom == message.to ||
			(whom == message.from && message.kind != MessageKind::timeout_now));
	case Reach::nobody:
		return false;
	}
	return false;
}

bool Voice::sends(const Message &message) const
{
	switch (reach) {
	case Reach::all:
		return true;
	case Reach::all_but_votes:
		return !is_about_votes(message.kind);
	case Reach::only:
		return !is_vote_until(after_term, message) &&
		       (whom == message.from || (whom == message.to && !asks_for_votes(message.kind)));
	case Reach::nobody:
		return false;
	}
	return false;
}

bool WayBack::follows_candidate(const Standing &own) const
{
	return own.leader == candidate_ && own.term != 0 && own.commit_term == own.term;
}

WayBack::Advice WayBack::look(const Standing &own, const std::vector<Present> &others, Instant now)
{
	using Step = Advice::Step;
	if (candidate_ != 0 && follows_candidate(own))
		return {Step::go_on, candidate_, {}};
	const auto led = std::ranges::find_if(others, [this](const Present &other) {
		return is_led(other) && other.standing.leader != self_ && other.standing.leader != candidate_;
	});
	if (led != others.end()) {
		candidate_ = 0;
		leaderless_since_.reset();
		const Standing &theirs = led->standing;
		if (leader_ != theirs.leader || term_ != theirs.term)
			since_ = now;
		leader_ = theirs.leader;
		term_ = theirs.term;
		const bool is_sure = now - since_ >= led_timeouts * election_timeout_;
		return {is_sure ? Step::join_anew : Step::wait, leader_, {}};
	}
	leader_ = 0;
	auto missing = missing_of(self_, own, others);
	if (candidate_ != 0 && missing.empty() && now < candidate_until_)
		return {Step::support, candidate_, {}, after_term_};
	if (candidate_ != 0 || !leaderless_since_)
		leaderless_since_ = now;
	candidate_ = 0;
	const int patience = others.empty() ? alone_timeouts : leaderless_timeouts;
	if (!missing.empty() || now - *leaderless_since_ < patience * election_timeout_)
		return {Step::wait, 0, std::move(missing)};
	candidate_ = furthest_of(self_, own, others);
	candidate_until_ = now + election_timeouts * election_timeout_;
	after_term_ = own.term;
	for (const Present &other : others)
		after_term_ = std::max(after_term_, other.standing.term);
	return {Step::support, candidate_, {}, after_term_};
}

} // namespace neuwerk::consensus
