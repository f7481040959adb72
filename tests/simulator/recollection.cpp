// Files, times and voices of a member that remembers.
#include "simulator/recollection.h"

namespace neuwerk::simulator {

using consensus::Lives;
using consensus::Memories;
using consensus::NodeId;
using consensus::Standing;
using consensus::Voice;
using Reach = Voice::Reach;

namespace {

constexpr const char *lives_path = "/lives", *memories_path = "/peers-lives", *marker_path = "/set-back";
// What is no new life may wait this long; a minute in the product, whose clusters live longer.
constexpr Duration save_period = std::chrono::seconds(1);
// In election timeouts, as in userspace/cluster/raft.
constexpr int quiet_timeouts = 2, present_timeouts = 3;

} // namespace

void Recollection::begin(std::uint64_t mark, Instant now)
{
	lives_ = {};
	memories_ = {};
	if (const auto lives = disk_.read_file(lives_path))
		lives_ = Lives::decode(*lives).value();
	if (const auto memories = disk_.read_file(memories_path))
		memories_ = Memories::decode(*memories).value();
	lives_.begin(mark);
	disk_.write_file(lives_path, lives_.encode());
	way_back_.emplace(self_, election_timeout_);
	peers_.clear();
	judges_.clear();
	heard_ = kept_;
	begun_ = saved_ = now;
	has_news_ = joins_anew_ = false;
	has_forgotten_ = is_returning_ = disk_.read_file(marker_path).has_value();
	voice_ = {Reach::nobody};
}

std::string Recollection::hear_memory(NodeId peer, const Standing &own, const consensus::Remembered &of_us)
{
	judges_.insert(peer);
	if (has_forgotten_)
		return "";
	const auto why = consensus::has_forgotten(lives_, own, of_us);
	if (why)
		forget();
	return why.value_or("");
}

void Recollection::forget()
{
	disk_.write_file(marker_path, "");
	has_forgotten_ = true;
	voice_ = {Reach::nobody};
}

void Recollection::hear_standing(NodeId peer, const Standing &told, const Marks &marks, Instant now)
{
	peers_[peer] = {told, now};
	if (told.has_forgotten)
		return;
	heard_[peer] = marks;
	has_news_ |= memories_.follow(peer, told);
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
	disk_.write_file(memories_path, memories_.encode());
	kept_ = heard_;
	saved_ = now;
	has_news_ = false;
}

void Recollection::raise_voice(const consensus::Configuration &members, Instant now)
{
	if (has_forgotten_ || voice_ == Voice{})
		return;
	const bool is_late = now - begun_ >= quiet_timeouts * election_timeout_;
	voice_ = consensus::voice_of_start(self_, members, present(now), judges_, is_late);
}

void Recollection::look(const Standing &own, const consensus::Configuration &members, Instant now)
{
	if (has_news_ || now - saved_ >= save_period)
		save_memories(now);
	raise_voice(members, now);
	if (!is_returning_)
		return;
	using Step = consensus::WayBack::Advice::Step;
	const auto advice = way_back_->look(own, present(now), now);
	voice_ = {Reach::nobody};
	if (advice.step == Step::heed)
		voice_ = {Reach::only, advice.leader, advice.after_term};
	else if (advice.step == Step::join_anew)
		joins_anew_ = true;
	else if (advice.step == Step::go_on) {
		disk_.remove_file(marker_path);
		has_forgotten_ = is_returning_ = false;
		voice_ = {};
	}
}

} // namespace neuwerk::simulator
