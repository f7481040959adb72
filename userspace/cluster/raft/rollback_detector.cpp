// Persists the start histories, and checks a peer's hello for a disk rollback or a replaced raft id.
#include "cluster/raft/rollback_detector.h"

#include "base/log.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace neuwerk::cluster {

using consensus::NodeId;

namespace {

constexpr mode_t private_mode = 0600;

std::uint64_t random_mark()
{
	std::uint64_t mark = 0;
	const std::string bytes = crypto::random_bytes(sizeof mark);
	std::memcpy(&mark, bytes.data(), sizeof mark);
	return mark;
}

} // namespace

LifeKeeper::LifeKeeper(Parts parts)
    : parts_(std::move(parts)), peer_states_path_(parts_.directory + "/peers-lives")
{
	begin_life();
	load_peer_states();
	const auto marked = load_rollback_marker(parts_.files, parts_.directory);
	is_rolled_back_ = marked && marked->raft_id == parts_.self;
	if (is_rolled_back_)
		fault_ = marked->why;
	else if (auto removed = remove_rollback_marker(parts_.files, parts_.directory);
		 !removed) // of an older id
		log::warning(removed.error().what);
}

void LifeKeeper::begin_life()
{
	auto lives = load_start_history(parts_.files, parts_.directory);
	if (!lives)
		log::warning(text(lives.error().what, ": the start history of this member is reset"));
	start_history_ = lives.value_or(consensus::StartHistory());
	consensus::StartHistory next = start_history_;
	next.begin(random_mark());
	if (const auto saved = save_start_history(parts_.files, parts_.directory, next); saved)
		start_history_ = std::move(next);
	else
		log::warning(text("this start is not counted: ", saved.error().what));
}

void LifeKeeper::load_peer_states()
{
	const auto content = parts_.files.read(peer_states_path_);
	if (!content)
		return;
	auto peer_states = consensus::PeerStates::decode(*content);
	if (peer_states)
		peer_states_ = std::move(*peer_states);
	else
		log::warning(text(peer_states_path_, ": ", peer_states.error().what,
				  ": what this node remembered of the others is gone"));
}

std::string LifeKeeper::fault() const
{
	const std::lock_guard lock(mutex_);
	return fault_;
}

void LifeKeeper::forget(const std::string &why)
{
	const std::lock_guard lock(mutex_);
	forget_locked(why);
}

// If the marker cannot be saved, the next start detects the rollback again.
void LifeKeeper::forget_locked(const std::string &why)
{
	if (!fault_.empty())
		return;
	fault_ = why;
	is_rolled_back_ = true;
	log::error(text("this node was set back to an older state of its disk: ", why,
			"; its vote does not count any more"));
	if (const auto saved = save_rollback_marker(parts_.files, parts_.directory, {parts_.self, why});
	    !saved)
		log::warning(saved.error().what);
}

Result<> LifeKeeper::count_again()
{
	const std::lock_guard lock(mutex_);
	NW_TRY(remove_rollback_marker(parts_.files, parts_.directory));
	fault_.clear();
	is_rolled_back_ = false;
	return {};
}

consensus::Standing LifeKeeper::own() const
{
	consensus::Standing standing = parts_.log();
	const std::lock_guard lock(mutex_);
	standing.life = start_history_.newest();
	standing.has_forgotten = is_rolled_back_;
	return standing;
}

consensus::Remembered LifeKeeper::remembered(NodeId peer) const
{
	const std::lock_guard lock(mutex_);
	return peer_states_.of(peer);
}

Result<> LifeKeeper::judge(NodeId peer, const consensus::Remembered &of_us)
{
	const consensus::Standing own = parts_.log();
	const std::lock_guard lock(mutex_);
	reporters_.insert(peer);
	calls_.erase(peer);
	if (!fault_.empty())
		return {};
	const auto forgotten = consensus::has_forgotten(start_history_, own, of_us);
	if (!forgotten)
		return {};
	forget_locked(text(*forgotten, ", by what member ", peer, " knows"));
	return fail(ErrorKind::corrupt,
		    text("node ", parts_.self, " was set back to an older state of its disk: ", *forgotten));
}

void LifeKeeper::called_otherwise(NodeId peer, Instant now)
{
	const std::lock_guard lock(mutex_);
	// A peer that also uses this node's current raft id is only dialling a predecessor at this address.
	// This node may do that too.
	if (peer == parts_.self || reporters_.contains(peer))
		return;
	Calls &calls = calls_.try_emplace(peer, Calls{now, now}).first->second;
	if (now - calls.last >= call_pause)
		calls.first = now;
	calls.last = now;
}

bool LifeKeeper::has_lasted(const Calls &calls, Instant now)
{
	return now - calls.last < call_pause && calls.last - calls.first >= replaced_after;
}

bool LifeKeeper::is_replaced(const std::vector<NodeId> &voters, Instant now) const
{
	const std::lock_guard lock(mutex_);
	std::size_t others = 0, callers = 0;
	for (const NodeId voter : voters) {
		const auto calls = calls_.find(voter);
		others += voter != parts_.self;
		callers += calls != calls_.end() && has_lasted(calls->second, now);
	}
	return callers != 0 && (callers == others || 2 * callers > voters.size());
}

bool LifeKeeper::is_called_otherwise(Instant now) const
{
	const std::lock_guard lock(mutex_);
	return std::ranges::any_of(calls_, [now](const auto &each) { return has_lasted(each.second, now); });
}

consensus::Voice LifeKeeper::voice(const consensus::Configuration &members, bool is_late, Instant now) const
{
	const auto others = present(now);
	const std::lock_guard lock(mutex_);
	return consensus::startup_filter(parts_.self, members, others, reporters_, is_late);
}

void LifeKeeper::heard(NodeId peer, const consensus::Standing &told, Instant now)
{
	const std::lock_guard lock(mutex_);
	heard_[peer] = {told, now};
	has_new_start_ |= peer_states_.follow(peer, told);
	has_changes_ = true;
}

void LifeKeeper::note_leader(NodeId peer, consensus::Term term, Instant now)
{
	const std::lock_guard lock(mutex_);
	Heard &heard = heard_[peer];
	heard.at = now;
	if (heard.standing.life.number == 0) // an older release reports no Raft state
		heard.standing = {.term = term, .leader = peer, .voters = {peer}};
}

std::vector<consensus::Present> LifeKeeper::present(Instant now) const
{
	std::vector<consensus::Present> present;
	const std::lock_guard lock(mutex_);
	for (const auto &[node, heard] : heard_)
		if (now - heard.at < present_timeouts * parts_.election_timeout)
			present.push_back({node, heard.standing});
	return present;
}

Result<> LifeKeeper::save(Instant now, bool at_end, const std::function<bool(NodeId)> &is_member)
{
	std::string bytes;
	{
		const std::lock_guard lock(mutex_);
		if (!has_new_start_ && !(has_changes_ && (at_end || now - saved_ >= save_period)))
			return {};
		peer_states_.keep_only(is_member);
		std::erase_if(heard_, [&](const auto &each) { return !is_member(each.first); });
		bytes = peer_states_.encode();
		has_new_start_ = has_changes_ = false;
		saved_ = now;
	}
	auto saved = write_whole(parts_.files, peer_states_path_, bytes, private_mode);
	if (saved)
		return saved;
	const std::lock_guard lock(mutex_);
	has_changes_ = true; // retry a minute later
	return saved;
}

} // namespace neuwerk::cluster
