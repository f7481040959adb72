// Persists a simulated member's start history, and sets its message filter.
#include "simulator/rollback_detection.h"

namespace neuwerk::simulator {

using consensus::NodeId;
using consensus::PeerStates;
using consensus::Standing;
using consensus::StartHistory;
using consensus::Voice;
using Reach = Voice::Reach;

namespace {

constexpr const char *lives_path = "/lives", *memories_path = "/peers-lives", *marker_path = "/set-back";
// Updates other than a new start id may stay unsaved this long. The product uses a minute.
constexpr Duration save_period = std::chrono::seconds(1);
// In election timeouts, as in userspace/cluster/raft.
constexpr int quiet_timeouts = 2, present_timeouts = 3;

} // namespace

void Recollection::begin(std::uint64_t mark, Instant now)
{
	start_history_ = {};
	peer_states_ = {};
	if (const auto lives = disk_.read_file(lives_path))
		start_history_ = StartHistory::decode(*lives).value();
	if (const auto peer_states = disk_.read_file(memories_path))
		peer_states_ = PeerStates::decode(*peer_states).value();
	start_history_.begin(mark);
	disk_.write_file(lives_path, start_history_.encode());
	recovery_.emplace(self_, election_timeout_);
	peers_.clear();
	checked_by_.clear();
	heard_ = kept_;
	begun_ = saved_ = now;
	has_new_start_ = must_rejoin_ = false;
	is_rolled_back_ = is_returning_ = disk_.read_file(marker_path).has_value();
	voice_ = {Reach::nobody};
}

std::string Recollection::hear_memory(NodeId peer, const Standing &own, const consensus::Remembered &of_us)
{
	checked_by_.insert(peer);
	if (is_rolled_back_)
		return "";
	const auto why = consensus::has_forgotten(start_history_, own, of_us);
	if (why)
		forget();
	return why.value_or("");
}

void Recollection::forget()
{
	disk_.write_file(marker_path, "");
	is_rolled_back_ = true;
	voice_ = {Reach::nobody};
}

void Recollection::hear_standing(NodeId peer, const Standing &told, const Marks &marks, Instant now)
{
	peers_[peer] = {told, now};
	if (told.has_forgotten)
		return;
	heard_[peer] = marks;
	has_new_start_ |= peer_states_.follow(peer, told);
}

std::vector<consensus::Present> Recollection::present(Instant now) const
{
	std::vector<consensus::Present> present;
	for (const auto &[node, peer] : peers_)
		if (now - peer.heard < present_timeouts * election_timeout_)
			present.push_back({node, peer.standing});
	return present;
}

void Recollection::save_memories(Instant now)
{
	disk_.write_file(memories_path, peer_states_.encode());
	kept_ = heard_;
	saved_ = now;
	has_new_start_ = false;
}

void Recollection::raise_voice(const consensus::Configuration &members, Instant now)
{
	if (is_rolled_back_ || voice_ == Voice{})
		return;
	const bool is_late = now - begun_ >= quiet_timeouts * election_timeout_;
	voice_ = consensus::startup_filter(self_, members, present(now), checked_by_, is_late);
}

void Recollection::look(const Standing &own, const consensus::Configuration &members, Instant now)
{
	if (has_new_start_ || now - saved_ >= save_period)
		save_memories(now);
	raise_voice(members, now);
	if (!is_returning_)
		return;
	using Step = consensus::WayBack::Advice::Step;
	const auto advice = recovery_->look(own, present(now), now);
	voice_ = {Reach::nobody};
	if (advice.step == Step::support)
		voice_ = {Reach::only, advice.leader, advice.after_term};
	else if (advice.step == Step::join_anew)
		must_rejoin_ = true;
	else if (advice.step == Step::go_on) {
		disk_.remove_file(marker_path);
		is_rolled_back_ = is_returning_ = false;
		voice_ = {};
	}
}

} // namespace neuwerk::simulator
