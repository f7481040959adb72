// Goes through the rules of one connection, up to the first that matches.
//
//  1. A rule in mode metadata matches the ClientHello and the certificate. If it needs a certificate that
//     is invalid or hidden, the connection is denied, whatever rules follow.
//  2. A rule in mode intercept matches requests. A connection that reaches one is intercepted.
//  3. A request that has missed an intercepting allow rule goes on to later rules, but no default allows
//     it. Otherwise the rule would restrict nothing in a policy whose default is allow.
//  4. The rules that only report are left out. What the others allow is evaluated again with them.
#include "policy/inspection/rule.h"

#include "abi/grant.h"
#include "abi/verdict.h"
#include "base/spelling.h"
#include "policy/model/decider.h"
#include "policy/model/rule_traits.h"
#include "path/inspect.h"

#include <algorithm>

namespace neuwerk::inspection {

namespace {

using Step = Verdict::Step;
using Handshake = Server::Handshake;

constexpr std::uint16_t https_port = 443;

Verdict verdict_of(const nw_decision &decision)
{
	const bool allows = decision.verdict == NW_VERDICT_forwarded_in_xdp;
	return {allows ? Step::allow : Step::deny,
		!allows || decision.flags & NW_DECISION_RAW_DENY ? Reason::policy : Reason::none, decision};
}

// The rule denies, whatever its action is.
Verdict refusal(nw_decision decision, const Rules::Rule &rule, Reason reason, std::string detail = {})
{
	decision.flags |= NW_DECISION_RAW_DENY;
	decision.verdict = rule.is_audited            ? NW_VERDICT_forwarded_in_xdp
			   : reason == Reason::policy ? NW_VERDICT_denied_by_rule
						      : NW_VERDICT_dropped_uninspectable;
	return {rule.is_audited ? Step::allow : Step::deny, reason, decision, false, std::move(detail)};
}

Verdict without_policy()
{
	return {Step::deny,
		Reason::no_policy,
		{NW_VERDICT_dropped_no_policy, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0, NW_NO_RULE}};
}

bool intercepts(const Rules::Rule &rule)
{
	return rule.matchers->tls().mode == model::TlsMode::intercept;
}

// Returns nullopt if the rule does not match.
std::optional<Verdict> by_certificate(const nw_decision &decision, const Rules::Rule &rule,
				      const Server &server)
{
	const model::Uninspectable if_hidden = rule.matchers->tls().tls13_uninspectable;
	const bool is_hidden = server.handshake == Handshake::hidden || server.handshake == Handshake::probed;
	if (server.handshake == Handshake::unseen)
		return Verdict{Step::needs_certificate, Reason::none, decision};
	if (server.handshake == Handshake::assumed || (is_hidden && if_hidden == model::Uninspectable::allow))
		return verdict_of(decision);
	if (is_hidden && if_hidden == model::Uninspectable::deny)
		return refusal(decision, rule, Reason::certificate_hidden);
	if (server.handshake == Handshake::hidden)
		return Verdict{Step::needs_probe, Reason::none, decision};
	if (!server.certificate)
		return refusal(decision, rule, is_hidden ? Reason::probe_failed : Reason::bad_certificate);
	if (std::string problem = server.certificate->problem(rule.anchors, server.now_s); !problem.empty())
		return refusal(decision, rule, Reason::bad_certificate, std::move(problem));
	if (!rule.matchers->matches_certificate(*server.certificate))
		return std::nullopt;
	return verdict_of(decision);
}

std::optional<Verdict> by_metadata(const nw_decision &decision, const Rules::Rule &rule,
				   const Connection &connection, const Server &server)
{
	const model::Tls &tls = rule.matchers->tls();
	if (matches_any_protocol(tls))
		return verdict_of(decision);
	// A rule in audit mode would allow the connection, so an unreadable name must not get its benefit.
	if (connection.protocol == Protocol::unreadable && rule.denies && !rule.is_audited)
		return refusal(decision, rule, Reason::unreadable_handshake);
	if (connection.protocol != Protocol::tls || !rule.matchers->matches_server_name(connection.name))
		return std::nullopt;
	return model::needs_certificate(tls) ? by_certificate(decision, rule, server) : verdict_of(decision);
}

// Without a server name, only the request tells the host. An allow rule opens no cleartext on port 443.
bool may_intercept(const Rules::Rule &rule, const Connection &connection)
{
	if (connection.protocol == Protocol::http && !rule.denies &&
	    connection.packet.destination_port == https_port)
		return false;
	return connection.name.empty() || rule.matchers->matches_host(connection.name);
}

// An audited rule cannot decide on what it cannot read, because its refusal would be an allow. That refusal
// is reported if the later rules allow.
Verdict with_audited(const Verdict &verdict, const std::optional<Verdict> &skipped)
{
	return skipped && verdict.step == Step::allow && !verdict.is_audited() ? *skipped : verdict;
}

bool names_upgrade(const model::Tls &tls)
{
	if (!tls.http || !tls.http->request || !tls.http->request->headers)
		return false;
	const model::HttpHeaders &headers = *tls.http->request->headers;
	return std::ranges::count(headers.exact, "upgrade", &model::NamedValues::name) != 0 ||
	       std::ranges::count(headers.regex, "upgrade", &model::NamedRegex::name) != 0;
}

// The response to TRACE, and to TRACK of IIS, contains the request. Some servers take the method from a
// header.
bool asks_for_echo(const Request &request)
{
	const auto echoes = [](std::string_view method) {
		const std::string word = lower(trimmed(method));
		return word == "trace" || word == "track";
	};
	return echoes(request.method) || std::ranges::any_of(request.headers, [&](const Header &header) {
		       return lower(header.name).contains("method") && echoes(header.value);
	       });
}

// A loose grant holds for any server name, so it proves nothing about this one.
bool needs_grant_of_name(const nw_decision &decision)
{
	return decision.grant_set != 0 && decision.grant_set != NW_GRANT_SET_LOOSE &&
	       !nw_needs_no_grant(&decision) && !(decision.flags & NW_DECISION_DENIES_NAME);
}

} // namespace

struct Selection::Exchange {
	// Returns nullopt if the rule does not match.
	std::optional<Verdict> evaluate(const nw_decision &decision, const Rules::Rule &rule)
	{
		const Matchers &matchers = *rule.matchers;
		// Some servers end the query at a fragment, and some do not.
		if (matchers.has_query() && request.target.contains('#'))
			return refusal(decision, rule, Reason::bad_path, "the target has a fragment");
		if (!matchers.matches_request(request, !rule.denies))
			return std::nullopt;
		if (matchers.has_path()) {
			if (!std::exchange(is_decoded, true))
				path = decoded_path(request.target);
			if (!path)
				return refusal(decision, rule, Reason::bad_path);
			if (!matchers.matches_path(*path))
				return std::nullopt;
		}
		if (matchers.has_response() && response &&
		    !matchers.matches_response(*response, !rule.denies))
			return std::nullopt;
		if (matchers.has_response() && !response) {
			needs_response = true;
			if (rule.denies) // Only a later rule can allow the request.
				return std::nullopt;
		}
		return verdict_of(decision);
	}

	const Request &request;
	const Headers *response;
	std::optional<std::string> path = {}; // decoded only for a rule that has one; none if it is ambiguous
	bool is_decoded = false, needs_response = false;
};

Verdict not_inspected(nw_decision decision)
{
	decision.verdict = NW_VERDICT_dropped_uninspectable;
	return {Step::deny, Reason::not_inspected, decision};
}

Selection::Selection(std::shared_ptr<const Rules> rules, Connection connection,
		     const std::vector<nw_decision> &reachable, const Applies &applies,
		     std::uint32_t generation)
    : rules_(std::move(rules)), connection_(std::move(connection)), generation_(generation)
{
	if (!select(reachable, applies, false))
		return;
	auto reporting = std::make_shared<Selection>(*this);
	reporting->candidates_.clear();
	(void)reporting->select(reachable, applies, true);
	reporting_ = std::move(reporting);
}

// Returns whether a selected rule only reports.
bool Selection::select(const std::vector<nw_decision> &reachable, const Applies &applies, bool has_reports)
{
	bool meets_report = false;
	const auto is_selected = [&](const nw_decision &each) {
		const bool has_names = !nw_needs_no_grant(&each) || each.flags & NW_DECISION_DENIES_NAME;
		return each.grant_set == 0 || !has_names || applies(each);
	};
	for (nw_decision decision : reachable) {
		const bool guards_selected_rule =
			!candidates_.empty() &&
			model::Decider::of(candidates_.back().decision) == model::Decider::of(decision);
		if (guards_selected_rule || !is_selected(decision))
			continue;
		if (nw_only_reports(&decision)) {
			meets_report = true;
			if (!has_reports)
				continue;
			decision.verdict = NW_VERDICT_forwarded_in_xdp;
			decision.flags |= NW_DECISION_RAW_DENY;
		}
		if (!(decision.flags & NW_DECISION_HAS_TLS)) {
			candidates_.push_back({decision, nullptr});
			return meets_report;
		}
		const Rules::Rule *rule = rules_ ? rules_->find(decision) : nullptr;
		if (!rule || !rule->matchers)
			break;
		candidates_.push_back({decision, rule});
	}
	candidates_.clear(); // The tables are damaged.
	return false;
}

Verdict Selection::with_report(Verdict verdict, const auto &evaluate) const
{
	if (verdict.step == Step::deny && verdict.reason == Reason::policy && lacks_server_name)
		verdict.reason = Reason::no_server_name;
	if (!reporting_ || verdict.step != Step::allow || verdict.is_audited())
		return verdict;
	Verdict reported = evaluate(*reporting_);
	verdict.needs_response = reported.needs_response |= verdict.needs_response;
	const bool has_report =
		reported.step == Step::allow ? reported.is_audited() : reported.step != Step::deny;
	return has_report ? reported : verdict;
}

Verdict Selection::evaluate(const Server &server) const
{
	return with_report(evaluate_connection(server),
			   [&](const Selection &reporting) { return reporting.evaluate(server); });
}

Verdict Selection::evaluate_connection(const Server &server) const
{
	const Candidate *missed = nullptr;
	std::optional<Verdict> skipped;
	for (const Candidate &each : candidates_) {
		const auto &[decision, rule] = each;
		if (!rule && missed && model::Decider::of(decision).rule == NW_NO_RULE &&
		    decision.verdict == NW_VERDICT_forwarded_in_xdp)
			return refusal(missed->decision, *missed->rule, Reason::policy,
				       "the connection is not HTTP");
		if (!rule)
			return with_audited(verdict_of(decision), skipped);
		if (!intercepts(*rule)) {
			if (auto verdict = by_metadata(decision, *rule, connection_, server))
				return std::move(*verdict);
		} else if (connection_.protocol == Protocol::unreadable) {
			skipped = refusal(decision, *rule, Reason::unreadable_handshake);
			if (!rule->is_audited)
				return *skipped;
		} else if (connection_.protocol == Protocol::tls || connection_.protocol == Protocol::http) {
			if (may_intercept(*rule, connection_))
				return {Step::intercept, Reason::none, decision};
		} else if (!missed && !rule->denies) {
			missed = &each;
		}
	}
	return without_policy();
}

Verdict Selection::evaluate(const Server &server, const Request &request, const Headers *response) const
{
	Exchange exchange{request, response};
	Verdict verdict = evaluate_readings(server, exchange);
	verdict.needs_response = exchange.needs_response && verdict.step == Step::allow;
	return with_report(std::move(verdict), [&](const Selection &reporting) {
		return reporting.evaluate(server, request, response);
	});
}

// An ambiguous path gets the strictest verdict of its readings.
Verdict Selection::evaluate_readings(const Server &server, Exchange &exchange) const
{
	Verdict verdict = evaluate_reading(server, exchange);
	if (!exchange.is_decoded || exchange.path)
		return verdict;
	const auto strictness = [](const Verdict &each) {
		return std::tuple(each.step == Step::deny, each.step != Step::allow, each.is_audited());
	};
	std::string strictest;
	bool has_allowed_reading = false;
	for (const std::string &reading : path_readings(exchange.request.target)) {
		exchange.path = reading;
		Verdict next = evaluate_reading(server, exchange);
		has_allowed_reading |= next.reason == Reason::none;
		if (strictest.empty() || strictness(next) > strictness(verdict)) {
			verdict = std::move(next);
			strictest = reading;
		}
	}
	if (has_allowed_reading && verdict.reason == Reason::policy) {
		verdict.reason = Reason::bad_path;
		verdict.detail = "a server may read the path as " + without_parameters(strictest);
	}
	return verdict;
}

Verdict Selection::evaluate_reading(const Server &server, Exchange &exchange) const
{
	const Candidate *missed = nullptr;
	std::optional<Verdict> skipped;
	for (const Candidate &each : candidates_) {
		const auto &[decision, rule] = each;
		std::optional<Verdict> verdict;
		if (!rule) {
			verdict = verdict_of(decision);
			if (missed && model::Decider::of(decision).rule == NW_NO_RULE &&
			    verdict->reason == Reason::none)
				verdict = refusal(missed->decision, *missed->rule, Reason::policy,
						  "the request does not match this rule");
		} else if (!intercepts(*rule)) {
			verdict = by_metadata(decision, *rule, connection_, server);
		} else if (may_intercept(*rule, connection_)) {
			verdict = exchange.evaluate(decision, *rule);
			if (verdict && verdict->reason == Reason::bad_path && rule->is_audited)
				skipped = std::exchange(verdict, std::nullopt);
			missed = missed || rule->denies ? missed : &each;
		}
		if (verdict)
			return with_audited(*verdict, skipped);
	}
	return without_policy();
}

// The rule that allowed the request may name the upgrade. Otherwise no rule up to that one may restrict
// requests.
Verdict Selection::evaluate_upgrade(const Verdict &allowed) const
{
	Verdict verdict = allowed;
	for (const auto &[decision, rule] : candidates_) {
		const bool decides = model::Decider::of(decision) == model::Decider::of(allowed.decision) &&
				     !allowed.is_audited();
		if (rule && decides && names_upgrade(rule->matchers->tls()))
			return allowed;
		if (rule && verdict.step == Step::allow && may_intercept(*rule, connection_) &&
		    restricts_requests(rule->matchers->tls(),
				       rule->denies ? model::Action::deny : model::Action::allow))
			verdict = refusal(decision, *rule, Reason::upgrade_removed);
		if (decides)
			break;
	}
	return verdict;
}

bool Selection::may_allow_anything() const
{
	return std::ranges::any_of(candidates_, [](const Candidate &each) {
		return each.decision.verdict == NW_VERDICT_forwarded_in_xdp;
	});
}

Verdict Selection::evaluate_open(const Server &server) const
{
	Selection rest = *this;
	std::erase_if(rest.candidates_, [&](const Candidate &each) {
		return each.rule && each.rule->is_audited &&
		       (intercepts(*each.rule) || (server.handshake == Handshake::unseen &&
						   needs_certificate(each.rule->matchers->tls())));
	});
	return with_report(rest.evaluate_connection(server),
			   [&](const Selection &reporting) { return reporting.evaluate_open(server); });
}

// A rule that could only allow the connection is skipped, because it may not match.
Verdict Selection::evaluate_unread() const
{
	for (const auto &[decision, rule] : candidates_) {
		if (!rule || matches_any_protocol(rule->matchers->tls()))
			return decision.verdict == NW_VERDICT_forwarded_in_xdp ? verdict_of(decision)
									       : not_inspected(decision);
		if (!rule->is_audited && (rule->denies || intercepts(*rule) || !rule->matchers->tls().sni))
			return not_inspected(decision);
	}
	return without_policy();
}

bool Selection::is_address_open() const
{
	for (const auto &[decision, rule] : candidates_) {
		if (rule && (intercepts(*rule) || needs_certificate(rule->matchers->tls())) &&
		    !rule->is_audited)
			return false;
		if (!rule || matches_any_protocol(rule->matchers->tls()) || needs_grant_of_name(decision))
			return decision.verdict == NW_VERDICT_forwarded_in_xdp;
	}
	return false;
}

Verdict Selection::best_case(const Server &server) const
{
	for (const auto &[decision, rule] : candidates_) {
		if (!rule)
			return verdict_of(decision);
		if (!intercepts(*rule)) {
			if (auto verdict = by_metadata(decision, *rule, connection_, server))
				return std::move(*verdict);
		} else if (decision.verdict == NW_VERDICT_forwarded_in_xdp &&
			   may_intercept(*rule, connection_)) {
			return verdict_of(decision);
		}
	}
	return without_policy();
}

std::vector<const model::InjectionRule *> Selection::injections_of_host(const Request &request) const
{
	if (!rules_ || !rules_->has_injections() || connection_.name.empty() ||
	    request.host != connection_.name)
		return {};
	std::vector<nw_decision> intercepting;
	for (const auto &[decision, rule] : candidates_)
		if (rule && intercepts(*rule) && may_intercept(*rule, connection_))
			intercepting.push_back(decision);
	return rules_->injections_for(connection_.name, intercepting);
}

std::vector<const model::InjectionRule *> Selection::injections(const Request &request) const
{
	auto found = injections_of_host(request);
	if (!found.empty() && (connection_.protocol != Protocol::tls || asks_for_echo(request)))
		found.clear();
	return found;
}

std::string Selection::name_of(const Verdict &verdict) const
{
	return rules_ ? rules_->name_of(verdict.decision) : "";
}

bool Selection::is_granted() const
{
	return any_resolver != AnyResolver::assumed &&
	       std::ranges::any_of(candidates_, needs_grant_of_name, &Candidate::decision);
}

} // namespace neuwerk::inspection
