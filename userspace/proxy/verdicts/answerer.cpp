// Reduces the steps of the evaluator to those that the poller can follow.
#include "proxy/verdicts/answerer.h"

#include "policy/model/abi_address.h"
#include "path/packet.h"
#include "base/tls/handshake.h"

namespace neuwerk::inspection {

namespace {

using dataplane::TlsAnswer;
using Step = Verdict::Step;

Connection connection_of(const dataplane::TlsQuestion &question)
{
	const nw_tuple &tuple = question.tuple;
	const bool has_name =
		question.metadata.protocol == Protocol::tls || question.metadata.protocol == Protocol::http;
	return {{.source = model::from_abi(tuple.source),
		 .destination = model::from_abi(tuple.destination),
		 .protocol = tuple.protocol,
		 .source_port = NW_HOST16(tuple.source_port_be),
		 .destination_port = NW_HOST16(tuple.destination_port_be)},
		question.metadata.protocol,
		has_name ? question.metadata.name : ""};
}

} // namespace

Answerer::Certificate Answerer::certificate_of(const std::string &chain)
{
	if (const auto known = index_.find(chain); known != index_.end()) {
		chains_.splice(chains_.begin(), chains_, known->second);
		return known->second->second;
	}
	Certificate certificate = ServerCertificate::read(tls::split_chain(chain)).value_or(nullptr);
	if (!certificate)
		return nullptr;
	chains_.emplace_front(chain, certificate);
	index_.emplace(chains_.front().first, chains_.begin());
	for (cached_bytes_ += chain.size(); cached_bytes_ > cache_limit_bytes; chains_.pop_back()) {
		cached_bytes_ -= chains_.back().first.size();
		index_.erase(chains_.back().first);
	}
	return certificate;
}

TlsAnswer Answerer::answer_unknown(const Connection &connection, TlsAnswer answer) const
{
	const Selection selection = sources_.select({connection.packet, Protocol::other}, false);
	answer.generation = selection.generation();
	answer.verdict = selection.evaluate_unread();
	return answer;
}

void Answerer::answer(const dataplane::TlsQuestion &question, std::int64_t now_s, const Done &done)
{
	const dataplane::TlsMetadata &metadata = question.metadata;
	const Connection connection = connection_of(question);
	TlsAnswer answer{.id = question.id, .tuple = question.tuple, .now_s = now_s};
	if (!metadata.is_known)
		return done(answer_unknown(connection, std::move(answer)));
	const Selection selection = sources_.select(connection, metadata.is_granted);
	answer.generation = selection.generation();
	answer.is_granted = selection.is_granted();
	Verdict &verdict = answer.verdict = selection.evaluate();
	if (verdict.step ==
	    Step::needs_certificate) { // Most policies need no chain, so it is parsed only now.
		Server server{metadata.handshake, certificate_of(metadata.chain), now_s};
		verdict = selection.evaluate(server);
		if (verdict.reason == Reason::bad_certificate && question.is_recheck &&
		    metadata.allowed_s != 0) {
			server.now_s =
				metadata.allowed_s; // A certificate that has expired since then ends nothing.
			verdict = selection.evaluate(server);
		}
	}
	if (verdict.step == Step::intercept ||
	    (verdict.step == Step::needs_certificate && question.is_recheck))
		verdict = selection.evaluate_open({metadata.handshake, certificate_of(metadata.chain),
						   metadata.allowed_s != 0 ? metadata.allowed_s : now_s});
	if (verdict.step == Step::needs_probe)
		return sources_.probe(connection, [answer, selection,
						   done](const Certificate &probed) mutable {
			answer.verdict =
				selection.evaluate_open({Server::Handshake::probed, probed, answer.now_s});
			if (answer.verdict.step == Step::intercept)
				answer.verdict = not_inspected(answer.verdict.decision);
			if (probed)
				answer.probed_chain = tls::join_chain(probed->chain_der);
			done(answer);
		});
	if (verdict.step == Step::intercept ||
	    (verdict.step == Step::needs_certificate && question.is_recheck))
		verdict = not_inspected(verdict.decision);
	if (verdict.reason == Reason::policy && connection.protocol == Protocol::unreadable)
		verdict.reason = Reason::unreadable_handshake;
	if (verdict.reason == Reason::policy && connection.protocol == Protocol::other &&
	    verdict.detail.empty())
		verdict.detail = "the connection is not TLS";
	done(answer);
}

} // namespace neuwerk::inspection
