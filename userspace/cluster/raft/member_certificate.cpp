// A member's own certificate: who signs the next one, and what the cluster's records say about it.
//
//   the leader, over mTLS ─► where that refuses or nobody leads: a join listener, by the token ─► where
//   nobody leads at all and this certificate does not count: this node itself
#include "base/log.h"
#include "base/text.h"
#include "cluster/raft/member_state.h"
#include "cluster/pki/ca_rotation.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

// This node was set back, or a peer takes it for another one: a leader knows who it is by now.
constexpr Duration doubt_first = std::chrono::seconds(2);
constexpr std::int64_t ms_per_s = 1000;
constexpr std::chrono::milliseconds certificate_period{500};
constexpr std::string_view actor = "cluster";

bool counts_at(const std::string &certificate_pem, std::int64_t now_s)
{
	const auto facts = crypto::certificate_facts(certificate_pem);
	return facts && facts->leaf.validity.from_s <= now_s && now_s <= facts->leaf.validity.until_s;
}

} // namespace

Result<> Member::State::open_certificates()
{
	auto made = CertificateKeeper::make(
		entry.tls, {.ask = [this](const TlsFiles &tls,
					  const std::string &csr) { return ask_for_certificate(tls, csr); },
			    .use = [this](const TlsFiles &tls) { return use(tls); },
			    .now_s = [this] { return join_time().agreed_ms() / ms_per_s; },
			    .endpoint = options.advertise});
	if (!made)
		return std::unexpected(made.error());
	certificates = std::move(*made);
	return {};
}

Result<RenewedCertificate> Member::State::sign(const std::string &certificate_pem,
					       const std::string &csr) const
{
	if (store->status().role != consensus::Role::leader)
		return fail(ErrorKind::unavailable,
			    "certificate renewal: this node does not lead: try again");
	if (auto fits = check_dating_clock(join_time().ahead_ms, options.certificate_life_s); !fits)
		return std::unexpected(fits.error());
	return cluster::renew_certificate(
		*records, [this] { return root_key(); }, certificate_pem, csr, options.now_ms() / ms_per_s,
		options.certificate_life_s);
}

Result<RenewedCertificate> Member::State::ask_leader(const consensus::Status &status,
						     const std::string &csr) const
{
	const auto channel = status.leader == 0 ? nullptr : transport->channel_to(status.leader);
	if (!channel)
		return fail(ErrorKind::unavailable,
			    "certificate renewal: the cluster has no leader, or none that this node reaches");
	return call_renewal(channel, csr);
}

// Peers refuse a certificate that has ended; then the token is what is left, and without any leader the root
// key (F13). Who answers a join with a refusal has a leader: then this node does not help itself.
Result<RenewedCertificate> Member::State::ask_for_certificate(const TlsFiles &tls, const std::string &csr)
{
	const consensus::Status status = store->status();
	if (status.role == consensus::Role::leader)
		return sign(tls.certificate_pem, csr);
	auto renewed = ask_leader(status, csr);
	const std::int64_t now_ms = options.now_ms();
	if (renewed || counts_at(tls.certificate_pem, now_ms / ms_per_s))
		return renewed;
	auto again = enrol_again(tls);
	if (again)
		return again;
	const std::string refusals =
		text(renewed.error().what, "; and over the join listener: ", again.error().what);
	if (again.error().kind != ErrorKind::unavailable || store->status().leader != 0 ||
	    now_ms < sane_clock_ms)
		return fail(again.error().kind, refusals);
	auto own = issue_own_certificate(
		*records, [this] { return root_key(); }, tls.certificate_pem, csr, now_ms / ms_per_s,
		options.certificate_life_s);
	if (!own)
		return fail(own.error().kind,
			    text(refusals, "; and by this node's own records: ", own.error().what));
	log::warning(text("node certificate: it has expired and there is no leader; this node issued its own "
			  "from the root key in its records, for use until a leader signs a new one"));
	return own;
}

Result<RenewedCertificate> Member::State::enrol_again(const TlsFiles &tls)
{
	MemberOptions asking = options;
	asking.seeds = seeds_of(options, directory->members(), entry.identity.node_id);
	if (asking.seeds.empty())
		return fail(ErrorKind::unavailable, "no other member is known");
	// Here, so that it is not taken for the refusal of another.
	if (const auto tokens = load_bootstrap_tokens(files, options.token_path);
	    !tokens || !tokens->current(options.now_ms()))
		return fail(ErrorKind::unavailable, text("this node has no valid bootstrap token",
							 tokens ? "" : text(": ", tokens.error().what)));
	auto enrolment =
		ask_seeds(asking, files, entry.identity.node_id, tls.key_pem,
			  [this](std::chrono::milliseconds pause) { // one round
				  return pause == std::chrono::milliseconds(0) && goes_on_after(pause);
			  });
	if (!enrolment)
		return std::unexpected(enrolment.error());
	if (enrolment->raft_id != entry.identity.raft_id)
		return fail(ErrorKind::conflict, text("the seeds are of cluster ", enrolment->cluster_id,
						      ", this node is of ", entry.identity.cluster_id));
	directory->learn(enrolment->members);
	return RenewedCertificate{std::move(enrolment->tls.certificate_pem),
				  std::move(enrolment->tls.ca_pem)};
}

Result<> Member::State::use(const TlsFiles &tls)
{
	if (auto saved = save_tls(files, options.data_directory + "/tls", tls); !saved)
		return saved;
	if (auto reloaded = transport->reload(); !reloaded)
		return reloaded;
	hop_channels->clear();
	return {};
}

// Only then a node may say by itself where it is reached: among further voters a slip would cost them their
// majority. There a moved node joins again, and a leader that hears it writes it.
bool Member::State::is_only_voter() const
{
	const consensus::Configuration members = store->status().configuration;
	return members.voters == std::vector{entry.identity.raft_id} && members.outgoing.empty();
}

bool Member::State::has_moved() const
{
	return is_only_voter() && !certificates->is_named_by(options.advertise);
}

std::optional<Member::State::OwnRecords> Member::State::own_records() const
{
	const auto authorities = store->get(key::ca_certificate);
	auto node = store->get(node_key(entry.identity.node_id));
	const auto report = store->get(report_key(entry.identity.node_id));
	if (!authorities || !*authorities || !node || !*node || !report)
		return std::nullopt;
	auto parsed = node_record_of(**node);
	if (!parsed || parsed->status == NodeStatus::removed)
		return std::nullopt;
	OwnRecords own{.ca_pem = (*authorities)->value, .node = std::move(*parsed), .changes = {}};
	if (certificates_in(own.ca_pem).size() > 1) // a rotation stands
		if (const std::string told = to_json(report_of(certificates->files()));
		    !*report || (*report)->value != told)
			own.changes.push_back(state::put(report_key(entry.identity.node_id), told));
	NodeRecord next = own.node;
	next.join_endpoint = join_endpoint_of(options, join_listener->port());
	// The others dial it at once: the certificate names it by then.
	if (is_only_voter() && certificates->is_named_by(options.advertise))
		next.endpoint = options.advertise;
	if (next.endpoint != own.node.endpoint || next.join_endpoint != own.node.join_endpoint) {
		own.changes.push_back(state::require((*node)->key, (*node)->revision));
		own.changes.push_back(state::put((*node)->key, to_json(next)));
	}
	return own;
}

// What the records say and this node's files do not, and the other way round. Judged only once the records
// are as new as the leader's: after a restart or a join by token the files may be ahead of them.
void Member::State::follow_records()
{
	const auto agree = [this](const std::optional<OwnRecords> &own) {
		return !own || (own->changes.empty() &&
				certificates->follows(own->ca_pem, own->node.serial) && !has_moved());
	};
	if (!has_records() || agree(own_records()) || store->status().leader == 0 || !store->read_barrier())
		return;
	const auto own = own_records();
	if (agree(own))
		return;
	if (const auto followed = certificates->follow(own->ca_pem, own->node.serial); !followed)
		return say(text("cluster CA: not put to use: ", followed.error().what));
	say("");
	if (has_moved())
		certificates->hasten();
	if (const auto now = own_records(); now && !now->changes.empty())
		(void)store->write({now->changes, std::string(actor)}); // again at the next look
}

// Once each: the same comes twice a second.
void Member::State::say(const std::string &fault)
{
	if (fault != said && !fault.empty())
		log::warning(fault);
	said = fault;
}

bool Member::State::hears_leader() const
{
	const consensus::Status status = store->status();
	return status.role == consensus::Role::leader || (status.leader != 0 && is_connected(status.leader));
}

// This node rejects the connections of such a leader, so only a join reply can introduce it. A learner has no
// election timer, and would otherwise follow the previous leader indefinitely.
bool Member::State::peer_follows_unknown_leader(Instant now) const
{
	const consensus::Term term = store->status().term;
	return std::ranges::any_of(lives->present(now), [&](const consensus::Present &peer) {
		const consensus::NodeId leader = peer.standing.leader;
		return peer.standing.term > term && leader != 0 && !directory->is_member(leader);
	});
}

void Member::State::return_by_token()
{
	const auto renewed = certificates->renew(
		[this](const TlsFiles &tls, const std::string &) { return enrol_again(tls); });
	if (renewed)
		log::info("node certificate: no leader was heard; another member gave the next one");
	else if (renewed.error().kind == ErrorKind::not_found)
		forget_retired(renewed.error().what);
	else if (renewed.error().kind != ErrorKind::unavailable)
		log::warning(text("no leader is heard, and another member refuses this one: ",
				  renewed.error().what));
}

void Member::State::look_after_certificate()
{
	LeaderSilence silence(options.leader_silence), doubt(doubt_first);
	while (goes_on_after(certificate_period)) {
		follow_records();
		const auto now = std::chrono::steady_clock::now();
		certificates->look(now);
		const bool is_leader_unknown = peer_follows_unknown_leader(now);
		const bool hears = hears_leader() && !is_leader_unknown,
			   is_doubted = is_leader_unknown || is_returning || lives->is_called_otherwise(now);
		if (silence.asks_for_help(hears, now) || doubt.asks_for_help(hears || !is_doubted, now))
			return_by_token();
	}
}

} // namespace neuwerk::cluster
