// Implements each step of join_server.h as one function. The first refusal ends the processing.
#include "cluster/enrolment/join_server.h"

#include "base/address.h"
#include "base/printable.h"
#include "base/text.h"
#include "cluster/enrolment/join_admission.h"
#include "cluster/pki/authority.h"
#include "cluster/pki/pki.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <mutex>

namespace neuwerk::cluster {

namespace {

constexpr std::size_t shown_limit_bytes = 300;
constexpr std::string_view not_accepted =
	"the bootstrap token is not accepted: unknown, not valid now, or not the same at both ends";

tl::unexpected<JoinRefusal> refuse(JoinStatus status, std::string what)
{
	return tl::unexpected(JoinRefusal{status, std::move(what)});
}

// Converts a server-side error. The joiner may retry if the error can be temporary.
tl::unexpected<JoinRefusal> refuse_for(const Error &error)
{
	const bool may_pass = error.kind == ErrorKind::unavailable || error.kind == ErrorKind::conflict ||
			      error.kind == ErrorKind::resource_exhausted;
	return refuse(may_pass ? JoinStatus::unavailable : JoinStatus::internal, error.what);
}

char ascii_lower(char c)
{
	return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

std::string lower(std::string name)
{
	std::ranges::transform(name, name.begin(), ascii_lower);
	return name;
}

// Sanitises untrusted input for one log line.
std::string shown(std::string_view sent)
{
	return printable_ascii(sent.substr(0, shown_limit_bytes));
}

std::int64_t monotonic_ms(Instant instant)
{
	return std::chrono::duration_cast<std::chrono::milliseconds>(instant.time_since_epoch()).count();
}

} // namespace

struct JoinServer::State {
	using Walk = tl::expected<void, JoinRefusal>;

	// The state of one request, which the steps fill in.
	struct Visit {
		const JoinRequest &request;
		const std::string &source;
		JoinTime now;
		CheckedRequest checked{};
		BootstrapToken token{};
		crypto::RequestFacts csr{};
		std::vector<std::string> names{}; // of the certificate
		std::string cluster_id{};
		Applicant applicant{};
		Admission admission{};
		std::vector<NodeRecord> nodes{};
		std::uint64_t node_revision = 0;
		std::vector<state::Operation> operations{};
		std::string hidden{}; // a reason that the joiner must not see
	};

	JoinSurroundings with;
	std::mutex mutex;
	JoinRateLimit rate; // under mutex
	NonceMemory nonces; // under mutex

	explicit State(JoinSurroundings surroundings) : with(std::move(surroundings)) {}

	static Walk check_form(Visit &visit)
	{
		if (visit.request.version != join_version)
			return refuse(JoinStatus::failed_precondition,
				      text("enrolment version ", visit.request.version,
					   ": this node speaks version ", join_version,
					   ": install the same release on both"));
		auto checked = check_request(visit.request);
		if (!checked)
			return refuse(JoinStatus::invalid_argument, checked.error().what);
		visit.checked = std::move(*checked);
		return {};
	}

	Walk check_token(Visit &visit) const
	{
		auto tokens = with.tokens();
		if (!tokens) {
			visit.hidden = tokens.error().what;
			return refuse(JoinStatus::failed_precondition,
				      "the answering node cannot use its bootstrap token file: see its log");
		}
		const auto *token = tokens->find(visit.request.kid);
		// The HMAC is also computed for an unknown kid, to avoid a timing side channel.
		const std::string expected =
			request_hmac(token ? token->secret : "none", join_message_of(visit.request));
		const bool is_genuine = crypto::equal_in_constant_time(expected, visit.request.psk_hmac);
		if (token && token->is_valid_at(visit.now.agreed_ms()) && is_genuine) {
			visit.token = *token;
			return {};
		}
		visit.hidden = !token                                       ? "unknown kid"
			       : !token->is_valid_at(visit.now.agreed_ms()) ? "token not valid now"
									    : "wrong HMAC: another secret";
		return refuse(JoinStatus::unauthenticated, std::string(not_accepted));
	}

	// A certificate is dated by this node's clock, since this node has to accept it, too.
	Walk check_own_clock(const Visit &visit) const
	{
		const auto fits = check_dating_clock(visit.now.ahead_ms, with.certificate_life_s);
		return fits ? Walk{} : refuse(JoinStatus::failed_precondition, fits.error().what);
	}

	// Where a clock was never set, only nonces guard against replay.
	Walk check_freshness(Visit &visit)
	{
		const std::int64_t ahead_ms = visit.request.timestamp_ms - visit.now.agreed_ms();
		const bool are_clocks_sane =
			visit.request.timestamp_ms >= sane_clock_ms && visit.now.agreed_ms() >= sane_clock_ms;
		if (are_clocks_sane && (ahead_ms > clock_window_ms || ahead_ms < -clock_window_ms))
			return refuse(JoinStatus::failed_precondition,
				      text("the clocks differ by ", ahead_ms / 1000, " s, more than ",
					   clock_window_ms / 1000,
					   " s: set them, or an old request was replayed"));
		{
			const std::scoped_lock lock(mutex);
			const auto outcome =
				nonces.take(visit.request.nonce, monotonic_ms(visit.now.monotonic));
			if (outcome == NonceMemory::Outcome::seen)
				return refuse(JoinStatus::unauthenticated, "this request was sent before");
			if (outcome == NonceMemory::Outcome::full)
				return refuse(JoinStatus::resource_exhausted,
					      "too many joins within ten minutes: try again later");
		}
		// Committed nonces outlive this process and its leadership.
		const std::string key = text(key::join_nonces, crypto::to_hex(visit.request.nonce));
		const auto taken = with.records->get(key);
		if (!taken)
			return refuse_for(taken.error());
		if (*taken)
			return refuse(JoinStatus::unauthenticated, "this request was sent before");
		visit.operations.push_back(state::require(key, 0));
		// Sweep before the put: the Store's clock may be behind, and the new nonce must survive. Use
		// the earlier time, because a fast clock would delete still-needed nonces of previous
		// leaders.
		visit.operations.push_back(
			state::collect(std::string(key::join_nonces),
				       std::min(visit.now.unix_ms, visit.now.agreed_ms()) - nonce_memory_ms));
		visit.operations.push_back(state::put(key, visit.checked.node_id));
		return {};
	}

	static Walk check_role(const Visit &visit)
	{
		if (!visit.token.may_enrol(visit.checked.role))
			return refuse(JoinStatus::permission_denied,
				      text("token '", visit.token.kid, "' may not enrol a ",
					   name_of(visit.checked.role)));
		return {};
	}

	Walk check_names(Visit &visit) const
	{
		auto csr = crypto::read_request(visit.request.csr);
		if (!csr)
			return refuse(JoinStatus::invalid_argument, text("join request: ", csr.error().what));
		for (const auto &name : csr->names) {
			const std::string wanted = lower(name);
			if (wanted != visit.checked.host &&
			    std::ranges::find(with.allowed_names, wanted) == with.allowed_names.end())
				return refuse(JoinStatus::invalid_argument,
					      text("join request: csr: it names '", name,
						   "', which is not the endpoint's host '",
						   visit.checked.host, "'"));
			if (std::ranges::find(visit.names, wanted) == visit.names.end())
				visit.names.push_back(wanted);
		}
		if (std::ranges::find(visit.names, visit.checked.host) == visit.names.end())
			return refuse(JoinStatus::invalid_argument,
				      text("join request: csr: it does not name the endpoint's host '",
					   visit.checked.host, "'"));
		visit.csr = std::move(*csr);
		return {};
	}

	// Reads the node and cluster records, and applies the rules of join_admission.h.
	Walk check_admission(Visit &visit) const
	{
		const auto cluster_id = with.records->get(key::cluster_id);
		const auto level = with.records->get(key::feature_level);
		const auto records = with.records->list(key::nodes);
		for (const auto *error :
		     {cluster_id ? nullptr : &cluster_id.error(), level ? nullptr : &level.error(),
		      records ? nullptr : &records.error()})
			if (error)
				return refuse_for(*error);
		if (!*cluster_id)
			return refuse(JoinStatus::unavailable,
				      "the answering node has no cluster yet: try again");
		visit.cluster_id = (*cluster_id)->value;
		const auto wanted_level = *level ? parse_number((*level)->value, UINT32_MAX) : 0;
		if (!wanted_level || visit.request.feature_level < *wanted_level)
			return refuse(JoinStatus::failed_precondition,
				      text("feature level ", visit.request.feature_level,
					   " is below the cluster's: install a newer release"));
		auto nodes = node_records_of(*records);
		if (!nodes)
			return refuse_for(nodes.error());
		visit.nodes = std::move(*nodes);
		for (const auto &record : *records)
			if (record.key == node_key(visit.checked.node_id))
				visit.node_revision = record.revision;
		visit.applicant = {
			visit.checked.node_id,
			visit.checked.instance_id,
			visit.request.endpoint,
			visit.csr.public_key,
			raft_id_of(visit.cluster_id, visit.checked.node_id, visit.request.incarnation),
			visit.checked.role};
		const auto retired = with.records->get(retired_key(visit.applicant.raft_id));
		if (!retired)
			return refuse_for(retired.error());
		if (*retired)
			return tl::unexpected(refusal_of_retired(visit.applicant, visit.nodes));
		auto admission = admit(visit.applicant, visit.nodes, with.is_alive);
		if (!admission)
			return tl::unexpected(std::move(admission.error()));
		visit.admission = std::move(*admission);
		return {};
	}

	Walk count_use(Visit &visit) const
	{
		if (visit.admission.is_retry)
			return {};
		const std::string key = text(key::bootstrap_uses, visit.token.kid);
		const auto record = with.records->get(key);
		if (!record)
			return refuse_for(record.error());
		const auto used = *record ? parse_number((*record)->value, UINT64_MAX) : 0;
		if (!used)
			return refuse(JoinStatus::internal, text("record ", key, ": not a number"));
		if (visit.token.max_uses && *used >= *visit.token.max_uses)
			return refuse(JoinStatus::permission_denied,
				      text("token '", visit.token.kid, "' is used up: max_uses is ",
					   *visit.token.max_uses));
		visit.operations.push_back(state::require(key, *record ? (*record)->revision : 0));
		visit.operations.push_back(state::put(key, text(*used + 1)));
		return {};
	}

	static state::Operation ticket(const Visit &visit, const crypto::CertificateFacts &facts)
	{
		const auto &applicant = visit.applicant;
		const NodeRecord record{applicant.node_id,
					applicant.raft_id,
					visit.request.incarnation,
					applicant.role,
					visit.admission.status,
					applicant.endpoint,
					applicant.public_key,
					facts.serial,
					facts.leaf.validity.until_s,
					applicant.instance_id,
					visit.token.kid,
					visit.now.unix_ms,
					visit.admission.replaces_raft_ids};
		return state::put(node_key(applicant.node_id), to_json(record));
	}

	static JoinPayload payload_of(const Visit &visit, std::string certificate, std::string ca)
	{
		JoinPayload payload{
			std::move(certificate), std::move(ca), visit.cluster_id, visit.applicant.raft_id, {}};
		const auto &replaced = visit.admission.replaces_raft_ids;
		// A pending node can already be the leader, and the joiner rejects nodes that it does not
		// know.
		for (const NodeStatus status : {NodeStatus::active, NodeStatus::pending})
			for (const auto &node : visit.nodes)
				if (node.status == status && node.role == Role::voter &&
				    node.node_id != visit.applicant.node_id &&
				    std::ranges::find(replaced, node.raft_id) == replaced.end() &&
				    payload.members.size() < member_limit_count)
					payload.members.push_back(
						{node.node_id, node.raft_id, node.endpoint});
		return payload;
	}

	// Commits only after signing and encrypting, so a failure to build the reply changes nothing.
	JoinAnswer enrol(Visit &visit) const
	{
		auto authority = open_authority(*with.records, with.root_key);
		if (!authority)
			return refuse_for(authority.error());
		const auto &applicant = visit.applicant;
		auto certificate = certify_node(
			authority->ca,
			{visit.cluster_id, applicant.node_id, applicant.role, authority->epoch}, visit.names,
			applicant.public_key, visit.now.unix_ms / 1000, with.certificate_life_s);
		if (!certificate)
			return refuse_for(certificate.error());
		const auto facts = crypto::certificate_facts(*certificate);
		if (!facts)
			return refuse_for(facts.error());
		visit.operations.push_back(authority->unchanged);
		visit.operations.push_back(state::require(node_key(applicant.node_id), visit.node_revision));
		visit.operations.push_back(ticket(visit, *facts));
		if (visit.admission.superseded_serial)
			visit.operations.push_back(
				revoke({*visit.admission.superseded_serial, applicant.node_id,
					"superseded: the node joined again with another key",
					visit.now.unix_ms, facts->leaf.validity.until_s}));
		if (applicant.role == Role::voter) {
			auto copy =
				root_key_for_node(authority->root, applicant.node_id, applicant.public_key);
			if (!copy)
				return refuse_for(copy.error());
			visit.operations.push_back(
				state::put(text(key::node_root_keys, applicant.node_id), *copy));
		}
		auto reply = seal_reply(visit.request, visit.token.secret, crypto::generate_agreement_key(),
					payload_of(visit, *certificate, authority->ca.certificate_pem));
		if (!reply)
			return refuse(JoinStatus::invalid_argument, reply.error().what);
		auto written =
			with.records->write({std::move(visit.operations), text("join:", applicant.node_id)});
		if (!written)
			return refuse_for(written.error());
		return std::move(*reply);
	}

	JoinAnswer walk(Visit &visit)
	{
		const auto steps = {
			+[](State &, Visit &v) { return check_form(v); },
			+[](State &state, Visit &v) { return state.check_token(v); },
			+[](State &state, Visit &v) { return state.check_own_clock(v); },
			+[](State &state, Visit &v) { return state.check_freshness(v); },
			+[](State &, Visit &v) { return check_role(v); },
			+[](State &state, Visit &v) { return state.check_names(v); },
			+[](State &state, Visit &v) { return state.check_admission(v); },
			+[](State &state, Visit &v) { return state.count_use(v); },
		};
		for (const auto step : steps)
			if (auto taken = step(*this, visit); !taken)
				return tl::unexpected(std::move(taken.error()));
		return enrol(visit);
	}

	void report(const Visit &visit, const JoinAnswer &answer) const
	{
		if (!with.on_event)
			return;
		JoinEvent event{JoinEvent::Kind::joined,
				visit.source,
				shown(visit.request.node_id),
				shown(visit.request.endpoint),
				{}};
		if (answer) {
			event.detail =
				text("as ", visit.request.role, " with token '", visit.request.kid, "'");
		} else {
			const bool is_duplicate = answer.error().status == JoinStatus::already_exists;
			event.kind =
				is_duplicate ? JoinEvent::Kind::duplicate_node_id : JoinEvent::Kind::refused;
			event.detail = visit.hidden.empty() ? answer.error().what : visit.hidden;
		}
		event.detail = shown(event.detail);
		with.on_event(event);
	}
};

JoinServer::JoinServer(JoinSurroundings surroundings)
    : state_(std::make_unique<State>(std::move(surroundings)))
{
}

JoinServer::~JoinServer() = default;

JoinAnswer JoinServer::answer(const JoinRequest &request, const std::string &source, const JoinTime &now)
{
	{
		const std::scoped_lock lock(state_->mutex);
		// This refusal is not reported, so that a request flood cannot flood the log.
		if (!state_->rate.admit(source, now.monotonic))
			return refuse(JoinStatus::resource_exhausted,
				      text("too many joins from ", source, ": try again later"));
	}
	if (!state_->with.is_leader())
		return state_->with.forward(request, source);
	return answer_forwarded(request, source, now);
}

JoinAnswer JoinServer::answer_forwarded(const JoinRequest &request, const std::string &source,
					const JoinTime &now)
{
	if (!state_->with.is_leader())
		return refuse(JoinStatus::unavailable,
			      "the answering node does not lead any more: try again");
	State::Visit visit{request, source, now};
	JoinAnswer answer = state_->walk(visit);
	state_->report(visit, answer);
	return answer;
}

} // namespace neuwerk::cluster
