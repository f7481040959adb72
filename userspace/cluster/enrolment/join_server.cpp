// Implements each step of join_server.h as one function. The first refusal ends the processing.
#include "cluster/enrolment/join_server.h"

#include "base/address.h"
#include "base/log.h"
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

std::unexpected<JoinRefusal> refuse(JoinStatus status, std::string what)
{
	return std::unexpected(JoinRefusal{status, std::move(what)});
}

// Converts a server-side error. The joiner may retry if the error can be temporary.
std::unexpected<JoinRefusal> refuse_for(const Error &error)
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
	using Walk = std::expected<void, JoinRefusal>;

	// The state of one request, which the steps fill in.
	struct JoinContext {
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

	explicit State(JoinSurroundings deps) : with(std::move(deps)) {}

	static Walk check_form(JoinContext &context)
	{
		if (context.request.version != join_version)
			return refuse(JoinStatus::failed_precondition,
				      text("enrolment version ", context.request.version,
					   ": this node speaks version ", join_version,
					   ": install the same release on both"));
		auto checked = check_request(context.request);
		if (!checked)
			return refuse(JoinStatus::invalid_argument, checked.error().what);
		context.checked = std::move(*checked);
		return {};
	}

	Walk check_token(JoinContext &context) const
	{
		auto tokens = with.tokens();
		if (!tokens) {
			context.hidden = tokens.error().what;
			return refuse(JoinStatus::failed_precondition,
				      "the answering node cannot use its bootstrap token file: see its log");
		}
		const auto *token = tokens->find(context.request.kid);
		// The HMAC is also computed for an unknown kid, to avoid a timing side channel.
		const std::string expected =
			request_hmac(token ? token->secret : "none", join_message_of(context.request));
		const bool is_genuine = crypto::equal_in_constant_time(expected, context.request.psk_hmac);
		if (token && token->is_valid_at(context.now.agreed_ms()) && is_genuine) {
			context.token = *token;
			return {};
		}
		context.hidden = !token ? "unknown kid"
				 : !token->is_valid_at(context.now.agreed_ms())
					 ? "token not valid now"
					 : "wrong HMAC: another secret";
		return refuse(JoinStatus::unauthenticated, std::string(not_accepted));
	}

	// A certificate is dated by this node's clock, since this node has to accept it, too.
	Walk check_own_clock(const JoinContext &context) const
	{
		const auto fits = check_dating_clock(context.now.ahead_ms, with.certificate_life_s);
		return fits ? Walk{} : refuse(JoinStatus::failed_precondition, fits.error().what);
	}

	// Where a clock was never set, only nonces guard against replay.
	Walk check_freshness(JoinContext &context)
	{
		const std::int64_t ahead_ms = context.request.timestamp_ms - context.now.agreed_ms();
		const bool are_clocks_sane = context.request.timestamp_ms >= sane_clock_ms &&
					     context.now.agreed_ms() >= sane_clock_ms;
		if (are_clocks_sane && (ahead_ms > clock_window_ms || ahead_ms < -clock_window_ms))
			return refuse(JoinStatus::failed_precondition,
				      text("the clocks differ by ", ahead_ms / 1000, " s, more than ",
					   clock_window_ms / 1000,
					   " s: set them, or an old request was replayed"));
		{
			const std::scoped_lock lock(mutex);
			const auto outcome =
				nonces.take(context.request.nonce, monotonic_ms(context.now.monotonic));
			if (outcome == NonceMemory::Outcome::seen)
				return refuse(JoinStatus::unauthenticated, "this request was sent before");
			if (outcome == NonceMemory::Outcome::full)
				return refuse(JoinStatus::resource_exhausted,
					      "too many joins within ten minutes: try again later");
		}
		// Committed nonces outlive this process and its leadership.
		const std::string key = text(key::join_nonces, crypto::to_hex(context.request.nonce));
		const auto taken = with.records->get(key);
		if (!taken)
			return refuse_for(taken.error());
		if (*taken)
			return refuse(JoinStatus::unauthenticated, "this request was sent before");
		context.operations.push_back(state::require(key, 0));
		// Sweep before the put: the Store's clock may be behind, and the new nonce must survive. Use
		// the earlier time, because a fast clock would delete still-needed nonces of previous
		// leaders.
		context.operations.push_back(state::collect(
			std::string(key::join_nonces),
			std::min(context.now.unix_ms, context.now.agreed_ms()) - nonce_memory_ms));
		context.operations.push_back(state::put(key, context.checked.node_id));
		return {};
	}

	static Walk check_role(const JoinContext &context)
	{
		if (!context.token.may_enrol(context.checked.role))
			return refuse(JoinStatus::permission_denied,
				      text("token '", context.token.kid, "' may not enrol a ",
					   name_of(context.checked.role)));
		return {};
	}

	// A data plane that is already enrolled must still be able to renew its certificate.
	static Walk check_limited_token(const JoinContext &context)
	{
		if (context.checked.role == Role::voter || !context.token.may_enrol(Role::voter))
			return {};
		const std::string advice = text("token '", context.token.kid,
						"' also admits voters and opens backups: give data planes "
						"one from `neuwerkctl cluster token create "
						"--for-data-planes FILE`, and rotate this one");
		if (context.node_revision == 0)
			return refuse(JoinStatus::permission_denied, advice);
		log::warning(text("join: data plane ", context.checked.node_id, ": ", advice));
		return {};
	}

	Walk check_names(JoinContext &context) const
	{
		auto csr = crypto::read_request(context.request.csr);
		if (!csr)
			return refuse(JoinStatus::invalid_argument, text("join request: ", csr.error().what));
		for (const auto &name : csr->names) {
			const std::string wanted = lower(name);
			if (wanted != context.checked.host &&
			    std::ranges::find(with.allowed_names, wanted) == with.allowed_names.end())
				return refuse(JoinStatus::invalid_argument,
					      text("join request: csr: it names '", name,
						   "', which is not the endpoint's host '",
						   context.checked.host, "'"));
			if (std::ranges::find(context.names, wanted) == context.names.end())
				context.names.push_back(wanted);
		}
		if (std::ranges::find(context.names, context.checked.host) == context.names.end())
			return refuse(JoinStatus::invalid_argument,
				      text("join request: csr: it does not name the endpoint's host '",
					   context.checked.host, "'"));
		context.csr = std::move(*csr);
		return {};
	}

	// Reads the node and cluster records, and applies the rules of join_admission.h.
	Walk check_admission(JoinContext &context) const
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
		context.cluster_id = (*cluster_id)->value;
		const auto wanted_level = *level ? parse_number((*level)->value, UINT32_MAX) : 0;
		if (!wanted_level || context.request.feature_level < *wanted_level)
			return refuse(JoinStatus::failed_precondition,
				      text("feature level ", context.request.feature_level,
					   " is below the cluster's: install a newer release"));
		auto nodes = node_records_of(*records);
		if (!nodes)
			return refuse_for(nodes.error());
		context.nodes = std::move(*nodes);
		for (const auto &record : *records)
			if (record.key == node_key(context.checked.node_id))
				context.node_revision = record.revision;
		context.applicant = {
			context.checked.node_id,
			context.checked.instance_id,
			context.request.endpoint,
			context.csr.public_key,
			raft_id_of(context.cluster_id, context.checked.node_id, context.request.incarnation),
			context.checked.role};
		const auto retired = with.records->get(retired_key(context.applicant.raft_id));
		if (!retired)
			return refuse_for(retired.error());
		if (*retired)
			return std::unexpected(refusal_of_retired(context.applicant, context.nodes));
		context.admission = NW_TRY(admit(context.applicant, context.nodes, with.is_alive));
		return check_limited_token(context);
	}

	Walk count_use(JoinContext &context) const
	{
		if (context.admission.is_retry)
			return {};
		const std::string key = text(key::bootstrap_uses, context.token.kid);
		const auto record = with.records->get(key);
		if (!record)
			return refuse_for(record.error());
		const auto used = *record ? parse_number((*record)->value, UINT64_MAX) : 0;
		if (!used)
			return refuse(JoinStatus::internal, text("record ", key, ": not a number"));
		if (context.token.max_uses && *used >= *context.token.max_uses)
			return refuse(JoinStatus::permission_denied,
				      text("token '", context.token.kid, "' is used up: max_uses is ",
					   *context.token.max_uses));
		context.operations.push_back(state::require(key, *record ? (*record)->revision : 0));
		context.operations.push_back(state::put(key, text(*used + 1)));
		return {};
	}

	static state::Operation ticket(const JoinContext &context, const crypto::CertificateFacts &facts)
	{
		const auto &applicant = context.applicant;
		const NodeRecord record{applicant.node_id,
					applicant.raft_id,
					context.request.incarnation,
					applicant.role,
					context.admission.status,
					applicant.endpoint,
					applicant.public_key,
					facts.serial,
					facts.leaf.validity.until_s,
					applicant.instance_id,
					context.token.kid,
					context.now.unix_ms,
					context.admission.replaces_raft_ids};
		return state::put(node_key(applicant.node_id), to_json(record));
	}

	static JoinPayload payload_of(const JoinContext &context, std::string certificate, std::string ca)
	{
		JoinPayload payload{std::move(certificate),
				    std::move(ca),
				    context.cluster_id,
				    context.applicant.raft_id,
				    {}};
		const auto &replaced = context.admission.replaces_raft_ids;
		// A pending node can already be the leader, and the joiner rejects nodes that it does not
		// know.
		for (const NodeStatus status : {NodeStatus::active, NodeStatus::pending})
			for (const auto &node : context.nodes)
				if (node.status == status && node.role == Role::voter &&
				    node.node_id != context.applicant.node_id &&
				    std::ranges::find(replaced, node.raft_id) == replaced.end() &&
				    payload.members.size() < member_limit_count)
					payload.members.push_back(
						{node.node_id, node.raft_id, node.endpoint});
		return payload;
	}

	// Commits only after signing and encrypting, so a failure to build the reply changes nothing.
	JoinAnswer enrol(JoinContext &context) const
	{
		auto authority = open_authority(*with.records, with.root_key);
		if (!authority)
			return refuse_for(authority.error());
		const auto &applicant = context.applicant;
		auto certificate = certify_node(
			authority->ca,
			{context.cluster_id, applicant.node_id, applicant.role, authority->epoch},
			context.names, applicant.public_key, context.now.unix_ms / 1000,
			with.certificate_life_s);
		if (!certificate)
			return refuse_for(certificate.error());
		const auto facts = crypto::certificate_facts(*certificate);
		if (!facts)
			return refuse_for(facts.error());
		context.operations.push_back(authority->unchanged);
		context.operations.push_back(
			state::require(node_key(applicant.node_id), context.node_revision));
		context.operations.push_back(ticket(context, *facts));
		if (context.admission.superseded_serial)
			context.operations.push_back(
				revoke({*context.admission.superseded_serial, applicant.node_id,
					"superseded: the node joined again with another key",
					context.now.unix_ms, facts->leaf.validity.until_s}));
		if (applicant.role == Role::voter) {
			auto copy =
				root_key_for_node(authority->root, applicant.node_id, applicant.public_key);
			if (!copy)
				return refuse_for(copy.error());
			context.operations.push_back(
				state::put(text(key::node_root_keys, applicant.node_id), *copy));
		}
		auto reply =
			seal_reply(context.request, context.token.secret, crypto::generate_agreement_key(),
				   payload_of(context, *certificate, authority->ca.certificate_pem));
		if (!reply)
			return refuse(JoinStatus::invalid_argument, reply.error().what);
		auto written = with.records->write(
			{std::move(context.operations), text("join:", applicant.node_id)});
		if (!written)
			return refuse_for(written.error());
		return std::move(*reply);
	}

	JoinAnswer walk(JoinContext &context)
	{
		const auto steps = {
			+[](State &, JoinContext &v) { return check_form(v); },
			+[](State &state, JoinContext &v) { return state.check_token(v); },
			+[](State &state, JoinContext &v) { return state.check_own_clock(v); },
			+[](State &state, JoinContext &v) { return state.check_freshness(v); },
			+[](State &, JoinContext &v) { return check_role(v); },
			+[](State &state, JoinContext &v) { return state.check_names(v); },
			+[](State &state, JoinContext &v) { return state.check_admission(v); },
			+[](State &state, JoinContext &v) { return state.count_use(v); },
		};
		for (const auto step : steps)
			NW_TRY(step(*this, context));
		return enrol(context);
	}

	void report(const JoinContext &context, const JoinAnswer &answer) const
	{
		if (!with.on_event)
			return;
		JoinEvent event{JoinEvent::Kind::joined,
				context.source,
				shown(context.request.node_id),
				shown(context.request.endpoint),
				{}};
		if (answer) {
			event.detail =
				text("as ", context.request.role, " with token '", context.request.kid, "'");
		} else {
			const bool is_duplicate = answer.error().status == JoinStatus::already_exists;
			event.kind =
				is_duplicate ? JoinEvent::Kind::duplicate_node_id : JoinEvent::Kind::refused;
			event.detail = context.hidden.empty() ? answer.error().what : context.hidden;
		}
		event.detail = shown(event.detail);
		with.on_event(event);
	}
};

JoinServer::JoinServer(JoinSurroundings deps) : state_(std::make_unique<State>(std::move(deps))) {}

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
	State::JoinContext context{request, source, now};
	JoinAnswer answer = state_->walk(context);
	state_->report(context, answer);
	return answer;
}

} // namespace neuwerk::cluster
