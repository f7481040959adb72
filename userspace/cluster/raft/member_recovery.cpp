// Sets this member's Raft message filter after each start and after a disk rollback
// (store/consensus/rollback_recovery.h).
#include "cluster/raft/member_state.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/pki/pki.h"

#include <utility>

namespace neuwerk::cluster {

namespace {

using std::chrono::steady_clock;

constexpr int looks_per_timeout = 4;

constexpr std::string_view last_resort =
	"start them; where they are gone for good, stop neuwerkd and see which node has the newest records: "
	"`neuwerkctl cluster restore --from-state --check`";

} // namespace

bool Member::State::is_silenced() const
{
	return lives->has_forgotten() && !is_returning;
}

void Member::State::speak(consensus::Voice next)
{
	if (std::exchange(voice, next) != next)
		store->consensus().speak(next);
}

void Member::State::raise_voice()
{
	const std::lock_guard lock(voice_mutex);
	if (is_returning || lives->has_forgotten() || voice == consensus::Voice{})
		return;
	const auto now = steady_clock::now();
	speak(lives->voice(store->status().configuration, now >= voice_by, now));
}

// A sole voter normally has every member's record. A peer with a cluster certificate but no record may have
// joined after the state on this disk. It is admitted, so that its hello can reveal a rollback.
Result<consensus::NodeId> Member::State::introduce(const std::string &certificate_pem,
						   consensus::NodeId claimed) const
{
	const auto refuse = [] { return fail(ErrorKind::forbidden, "peer certificate: of no member"); };
	const auto facts = crypto::certificate_facts(certificate_pem);
	const auto subject = facts ? subject_of(*facts) : std::unexpected(facts.error());
	if (!subject || subject->cluster_id != entry.identity.cluster_id || subject->role != Role::voter ||
	    facts->leaf.names.empty() || !is_only_voter())
		return refuse();
	const auto record = store->get(node_key(subject->node_id));
	if (!record || *record || claimed == entry.identity.raft_id || directory->node_id_of(claimed))
		return refuse();
	directory->learn({{.node_id = subject->node_id,
			   .raft_id = claimed,
			   .endpoint = text(facts->leaf.names.front(), ':', options.bind.port)}});
	return directory->identify(certificate_pem);
}

void Member::State::look_at(const consensus::Message &message)
{
	using consensus::MessageKind;
	if (message.kind == MessageKind::append || message.kind == MessageKind::heartbeat)
		lives->note_leader(message.from, message.term, steady_clock::now());
}

void Member::State::look_at_past()
{
	const consensus::Status now = store->status();
	if (!now.refutation.empty() && !lives->has_forgotten()) {
		lives->forget(text("the leader knows better: ", now.refutation));
		transport->take_back();
	}
	if (!lives->has_forgotten() && lives->is_replaced(now.configuration.voters, steady_clock::now()))
		lives->forget("it has joined anew since then, and the others know it under another raft id");
	raise_voice();
	keep_memories(false);
}

// A lagging peer has a record in this store. If the sole voter has no record of the peer, the peer is newer
// than this store, and so is the raft id that it uses for this node.
void Member::State::called_otherwise(consensus::NodeId peer)
{
	const auto node_id = directory->node_id_of(peer);
	if (node_id && peer != entry.identity.raft_id && is_only_voter())
		if (const auto record = store->get(node_key(*node_id)); record && !*record)
			return forget_retired(
				text("it has joined anew since it was alone, as member ", peer, " knows"));
	lives->called_otherwise(peer, steady_clock::now());
}

// Called when a leader, or a member that is newer than this store, shows that this raft id is retired.
void Member::State::forget_retired(const std::string &why)
{
	is_retired = true;
	lives->forget(why);
}

void Member::State::keep_memories(bool at_end)
{
	if (const auto kept =
		    lives->save(steady_clock::now(), at_end,
				[this](consensus::NodeId node) { return directory->is_member(node); });
	    !kept)
		log::warning(text("what this node remembers of the others: ", kept.error().what));
}

std::string Member::State::describe(const consensus::WayBack::Advice &advice) const
{
	const auto name = [this](consensus::NodeId node) {
		const auto endpoints = directory->endpoints(entry.identity.raft_id);
		const auto found = endpoints.find(node);
		return found == endpoints.end() ? text("member ", node) : found->second;
	};
	if (advice.step == consensus::WayBack::Advice::Step::support)
		return text("every voter is here, and ",
			    advice.leader == entry.identity.raft_id ? "this node" : name(advice.leader),
			    " has the newest records of all: it shall lead");
	if (advice.leader != 0)
		return text("the others are led by ", name(advice.leader),
			    ": this node is about to rejoin them");
	if (advice.missing.empty())
		return "every voter is reachable, but no leader is elected yet";
	std::string names;
	for (const consensus::NodeId node : advice.missing)
		names += text(names.empty() ? "" : ", ", name(node));
	return text("there is no leader, and a missing voter may have newer records: this node waits for ",
		    names, ": ", last_resort);
}

// Fails with corrupt if the other members have a leader without this node, which must then rejoin. Until then
// its store stays in place, because it may be the newest one left.
Result<> Member::State::find_way_back()
{
	using Step = consensus::WayBack::Advice::Step;
	using Reach = consensus::Voice::Reach;
	if (!is_returning)
		return {};
	const Duration election = options.store.timing.election;
	const auto period =
		std::chrono::duration_cast<std::chrono::milliseconds>(election / looks_per_timeout);
	const std::string fault =
		text("this node was set back to an older state of its disk: ", lives->fault());
	consensus::WayBack way(entry.identity.raft_id, election);
	for (std::string told;;) {
		const auto now = steady_clock::now();
		const auto advice = way.look(lives->own(), lives->present(now), now);
		if (advice.step == Step::join_anew || is_retired ||
		    lives->is_replaced(store->status().configuration.voters, now))
			return fail(ErrorKind::corrupt, fault);
		if (advice.step == Step::go_on)
			break;
		speak(advice.step == Step::support
			      ? consensus::Voice{Reach::only, advice.leader, advice.after_term}
			      : consensus::Voice{Reach::nobody});
		const std::string words = describe(advice);
		if (std::exchange(told, words) != words)
			options.on_waiting ? options.on_waiting(text(fault, "; ", words))
					   : log::warning(text(fault, "; ", words));
		if (!options.wait(std::chrono::milliseconds(0)) || !goes_on_after(period))
			return fail(ErrorKind::unavailable, text("stopped: ", fault));
	}
	NW_TRY(lives->count_again());
	log::info("every voter was here: this node has what all of them know, and its vote counts again");
	speak({});
	is_returning = false;
	return {};
}

} // namespace neuwerk::cluster
