// Applies the TLS and HTTP rules to a connection that has not been made.
#include "policy/dns/connection.h"

#include "base/address.h"
#include "policy/dns/tables.h"
#include "policy/inspection/inspection.h"

namespace neuwerk::names {

namespace {

using inspection::Verdict;

constexpr std::uint16_t plain_http_port = 80;

inspection::Protocol protocol_of(const Attempt &attempt)
{
	const bool is_tls =
		attempt.call ? attempt.call->is_https : attempt.packet.destination_port != plain_http_port;
	return is_tls ? inspection::Protocol::tls : inspection::Protocol::http;
}

Verdict verdict_on_call(const inspection::Selection &selection, const inspection::Server &server,
			const Attempt &attempt)
{
	const std::string host =
		attempt.name.empty() ? format_address(attempt.packet.destination) : std::string(attempt.name);
	std::vector<inspection::Header> headers{{"host", host}};
	for (const auto &[name, value] : attempt.call->headers)
		headers.push_back({name, value});
	return selection.evaluate(server, {attempt.call->method, host, attempt.call->target, headers});
}

} // namespace

Prediction predict(const policy::CompiledPolicy &policy, const NameRules &rules, const Attempt &attempt)
{
	const policy::IsGranted is_granted =
		attempt.name.empty()
			? policy::IsGranted()
			: grants_for(rules, attempt.packet.source, attempt.name, attempt.alias_targets);
	const nw_decision by_addresses = policy::walk(policy, attempt.packet, is_granted);
	if (!(by_addresses.flags & NW_DECISION_HAS_TLS))
		return {by_addresses};
	const inspection::Selection selection(
		rules.tables().tls_rules, {attempt.packet, protocol_of(attempt), std::string(attempt.name)},
		policy::reachable_decisions(
			{policy.nodes(), policy.decisions(), policy.root(), policy.classifier().sets},
			attempt.packet),
		[&](const nw_decision &each) {
			return is_granted && is_granted(each.group, each.grant_set);
		});
	const inspection::Server server{inspection::Server::Handshake::assumed};
	Verdict verdict = selection.evaluate(server);
	const bool is_intercepted = verdict.step == Verdict::Step::intercept;
	if (is_intercepted)
		verdict = attempt.call ? verdict_on_call(selection, server, attempt)
				       : selection.best_case(server);
	verdict.decision.flags &= ~(NW_DECISION_HAS_GRANTS | NW_DECISION_ASKS_AUDIT);
	const bool has_cause =
		verdict.reason != inspection::Reason::none && verdict.reason != inspection::Reason::policy;
	return {.decision = verdict.decision,
		.is_inspected = true,
		.is_intercepted = is_intercepted,
		.needs_certificate = selection.evaluate().step == Verdict::Step::needs_certificate,
		.needs_response = verdict.needs_response,
		.reason = has_cause ? std::string(inspection::row_of(verdict.reason).why) : verdict.detail};
}

} // namespace neuwerk::names
