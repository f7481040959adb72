// Builds join requests, verifies replies, and retries with backoff.
#include "cluster/enrolment/join_attempt.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/pki/pki.h"
#include "base/crypto/crypto.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

std::unexpected<Error> not_ours(std::string_view why)
{
	return fail(ErrorKind::corrupt, text("join reply: the certificate is not the one asked for: ", why));
}

// unauthenticated means that the node cannot join until an operator acts. The other refusals may be
// temporary: a clock gets set, a release gets installed, or a slot becomes free.
ErrorKind kind_of(JoinStatus status)
{
	switch (status) {
	case JoinStatus::invalid_argument:
		return ErrorKind::invalid_argument;
	case JoinStatus::unauthenticated:
	case JoinStatus::permission_denied:
	case JoinStatus::already_exists:
		return ErrorKind::unauthenticated;
	case JoinStatus::failed_precondition:
		return ErrorKind::conflict;
	case JoinStatus::resource_exhausted:
		return ErrorKind::resource_exhausted;
	case JoinStatus::unavailable:
		return ErrorKind::unavailable;
	case JoinStatus::internal:
		return ErrorKind::internal;
	case JoinStatus::forgotten:
		return ErrorKind::not_found;
	}
	return ErrorKind::internal;
}

Result<> check_certificate(const Joiner &joiner, const JoinPayload &payload, std::int64_t now_ms)
{
	const auto facts = crypto::certificate_facts(payload.certificate_pem);
	const auto public_key = crypto::public_key_of(joiner.key_pem);
	if (!facts || !public_key || facts->public_key != *public_key)
		return not_ours("it is for another key");
	const auto subject = subject_of(*facts);
	if (!subject)
		return not_ours(subject.error().what);
	if (subject->node_id != joiner.node_id || subject->role != joiner.role ||
	    subject->cluster_id != payload.cluster_id)
		return not_ours("it names another node, role or cluster");
	// A clock that was never set would find every certificate not yet valid.
	const std::int64_t when_s = now_ms >= sane_clock_ms
					    ? now_ms / 1000
					    : facts->leaf.validity.from_s + certificate_backdate_s;
	if (auto checked = crypto::check_signed_by(payload.certificate_pem, payload.ca_pem, when_s); !checked)
		return not_ours(checked.error().what);
	if (payload.raft_id != raft_id_of(payload.cluster_id, joiner.node_id, joiner.incarnation))
		return not_ours("the raft id that came along is not ours");
	return {};
}

// The result of one round. `outcome` is nullopt if no seed was reached.
struct Round {
	std::optional<Result<Enrolment>> outcome;
	bool is_stopped = false;
	std::string unreachable; // the last seed's error
};

Result<Round> ask_all(const Joiner &joiner, const std::vector<std::string> &seeds, const JoinMeans &means)
{
	Round round;
	for (const auto &seed : seeds) {
		// A silent seed takes seconds, so check for a stop request between seeds.
		round.is_stopped = &seed != &seeds.front() && !means.wait(std::chrono::milliseconds(0));
		if (round.is_stopped)
			break;
		auto attempt = NW_TRY(JoinAttempt::begin(joiner, means.now_ms()));
		const auto answer = means.call(seed, attempt.request());
		if (!answer && answer.error().status == JoinStatus::unavailable) {
			round.unreachable = text(seed, ": ", answer.error().what);
			continue;
		}
		auto outcome = answer ? attempt.finish(joiner, *answer, means.now_ms())
				      : fail(kind_of(answer.error().status),
					     text("join at ", seed, ": ", answer.error().what));
		if (outcome)
			return Round{std::move(outcome)};
		// Only a working cluster that has accepted the token gives these refusals.
		const ErrorKind kind = outcome.error().kind;
		if (!round.outcome || kind == ErrorKind::not_found || kind == ErrorKind::conflict)
			round.outcome = std::move(outcome);
	}
	return round;
}

} // namespace

JoinAttempt::~JoinAttempt()
{
	crypto::wipe(client_private_key_);
}

Result<JoinAttempt> JoinAttempt::begin(const Joiner &joiner, std::int64_t now_ms)
{
	auto endpoint = NW_TRY(parse_node_endpoint(joiner.endpoint));
	std::vector<std::string> names{endpoint.host};
	names.insert(names.end(), joiner.extra_names.begin(), joiner.extra_names.end());
	auto csr = NW_TRY(crypto::create_request(joiner.key_pem, names));
	auto ephemeral = crypto::generate_agreement_key();
	JoinAttempt attempt;
	attempt.client_private_key_ = std::move(ephemeral.private_key);
	attempt.request_ = {
		.node_id = joiner.node_id,
		.endpoint = joiner.endpoint,
		.csr = std::move(csr),
		.kid = joiner.token.kid,
		.nonce = crypto::random_bytes(join_nonce_bytes),
		.psk_hmac = {},
		.role = std::string(name_of(joiner.role)),
		.version = join_version,
		.feature_level = feature_level,
		.instance_id = joiner.instance_id,
		.incarnation = joiner.incarnation,
		.client_x25519 = std::move(ephemeral.public_key),
		.timestamp_ms = now_ms,
	};
	attempt.request_.psk_hmac = request_hmac(joiner.token.secret, join_message_of(attempt.request_));
	return attempt;
}

Result<Enrolment> JoinAttempt::finish(const Joiner &joiner, const JoinReply &reply, std::int64_t now_ms) const
{
	auto payload = NW_TRY(open_reply(request_, joiner.token.secret, client_private_key_, reply));
	NW_TRY(check_certificate(joiner, payload, now_ms));
	return Enrolment{TlsFiles{joiner.key_pem, payload.certificate_pem, payload.ca_pem},
			 payload.cluster_id, payload.raft_id, std::move(payload.members)};
}

std::chrono::milliseconds join_delay(unsigned round, unsigned jitter_permille)
{
	auto delay = join_first_delay;
	for (unsigned i = 1; i < round && delay < join_longest_delay; i++)
		delay *= 2;
	return std::min(delay, join_longest_delay) + join_jitter * jitter_permille / 1000;
}

Result<Enrolment> enrol(const Joiner &joiner, const std::vector<std::string> &seeds, const JoinMeans &means)
{
	if (seeds.empty())
		return fail(ErrorKind::invalid_argument, "join: no seed is configured");
	unsigned refusals = 0;
	for (unsigned rounds = 1;; rounds++) {
		auto round = NW_TRY(ask_all(joiner, seeds, means));
		if (round.outcome && *round.outcome)
			return std::move(*round.outcome);
		if (round.outcome && ++refusals == join_attempt_limit_count)
			return std::move(*round.outcome);
		means.report(round.outcome ? round.outcome->error().what
					   : text(no_seed_answers, round.unreachable));
		// The delay after a refusal depends on the number of refusals, not on rounds without a
		// reachable seed.
		const auto delay = round.outcome ? join_delay(refusals, means.random_permille())
						 : std::min(join_delay(rounds, means.random_permille()),
							    join_longest_waiting);
		if (round.is_stopped || !means.wait(delay))
			return round.outcome
				       ? std::move(*round.outcome)
				       : fail(ErrorKind::unavailable,
					      text("join: stopped before it was answered",
						   round.unreachable.empty() ? "" : ": ", round.unreachable));
	}
}

} // namespace neuwerk::cluster
