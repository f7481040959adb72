// Applies the DNS, packet, TLS and HTTP rules to a connection that has not been made.
#include "policy/dns/connection.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "path/grant.h"
#include "policy/dns/checks.h"
#include "policy/dns/tables.h"
#include "policy/inspection/inspection.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

using inspection::Verdict;

constexpr std::uint16_t plain_http_port = 80;

inspection::Protocol protocol_of(const Attempt &attempt)
{
	return is_tls(attempt) ? inspection::Protocol::tls : inspection::Protocol::http;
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

std::vector<std::string> injections_of(const inspection::Selection &selection, const Attempt &attempt)
{
	const model::HttpCall call = attempt.call ? *attempt.call : model::HttpCall();
	std::vector<inspection::Header> headers;
	for (const auto &[name, value] : call.headers)
		headers.push_back({name, value});
	std::vector<std::string> ids;
	for (const model::InjectionRule *rule :
	     selection.injections({call.method, attempt.name, call.target, headers}))
		ids.push_back(rule->id);
	return ids;
}

bool refuses_attempt(const NameRule *rule, const Attempt &attempt)
{
	return attempt.hides_name && attempt.packet.destination_port == NW_PORT_HTTPS && rule &&
	       !rule->denies && !rule->admits_nameless;
}

// Adds the grant sets that contain an address which the client has received for the name.
void add_grants(const NameRules &rules, NameVerdict verdict, const Attempt &attempt,
		std::vector<std::uint32_t> &granted)
{
	verdict.other_groups.push_back(verdict.group);
	for (const model::GroupNumber group : verdict.other_groups) {
		const Membership membership =
			rules.membership(group, attempt.name, attempt.alias_targets).value_or(Membership());
		for (const std::uint16_t set : membership.sets)
			if (!attempt.is_unresolved && membership.has(set, attempt.packet.destination) &&
			    (set == NW_GRANT_SET_LOOSE ||
			     !refuses_attempt(rules.tables().rule_of(group << 16 | set), attempt)))
				granted.push_back(group << 16 | set);
		std::ranges::copy(membership.denials, std::back_inserter(granted));
	}
}

// Returns the grant sets of the attempt's names, and those of the rules that only report its name.
policy::IsGranted grants_for(const NameRules &rules, const std::optional<NameVerdict> &query,
			     const Attempt &attempt)
{
	if (!query && attempt.other_names.empty())
		return {};
	const NameRules::Tables &tables = rules.tables();
	std::vector<std::uint32_t> granted;
	if (query)
		add_grants(rules, *query, attempt, granted);
	std::vector<std::uint32_t> of_others;
	for (const std::string &name : attempt.other_names)
		add_grants(rules, rules.evaluate(attempt.packet.source, name), {attempt.packet, name},
			   of_others);
	if (query && attempt.is_unresolved) { // A rule admits each of its names at all of its addresses.
		std::vector<std::uint32_t> of_name;
		add_grants(rules, *query, {attempt.packet, attempt.name}, of_name);
		std::erase_if(of_others,
			      [&](std::uint32_t set) { return !std::ranges::contains(of_name, set); });
	}
	granted.insert(granted.end(), of_others.begin(), of_others.end());
	if (query && tables.has_audit_rules && !attempt.hides_name)
		for (const std::uint32_t value : tables.sets.find_hosts(tables.hosts, attempt.name))
			if (const NameRule *rule = tables.rule_of(value); rule && rule->only_reports)
				granted.push_back(value);
	return [granted](std::uint32_t group, std::uint32_t set) {
		return std::ranges::count(granted, group << 16 | set) != 0;
	};
}

Verdict verdict_on_connection(const inspection::Selection &selection, Visibility visibility)
{
	using enum inspection::Server::Handshake;
	if (visibility == Visibility::everything)
		return selection.evaluate({assumed});
	if (visibility == Visibility::nothing)
		return selection.evaluate_unread();
	const Verdict verdict =
		selection.evaluate_open({visibility == Visibility::handshake ? assumed : unseen});
	const bool is_final = verdict.step == Verdict::Step::allow || verdict.step == Verdict::Step::deny;
	return is_final ? verdict : inspection::not_inspected(verdict.decision);
}

std::vector<nw_decision> reachable_in(const policy::CompiledPolicy &policy, const model::Packet &packet)
{
	return policy::reachable_decisions(
		{policy.nodes(), policy.decisions(), policy.root(), policy.classifier().sets}, packet);
}

inspection::Selection selection_of(const NameRules &rules, const Attempt &attempt,
				   const std::vector<nw_decision> &reachable,
				   const policy::IsGranted &is_granted)
{
	return {rules.tables().tls_rules,
		{attempt.packet, protocol_of(attempt), std::string(attempt.hides_name ? "" : attempt.name)},
		reachable,
		[&](const nw_decision &each) {
			return is_granted && is_granted(each.group, each.grant_set);
		}};
}

Prediction apply_tls_rules(const policy::CompiledPolicy &policy, const NameRules &rules,
			   const Attempt &attempt, const policy::IsGranted &is_granted)
{
	const inspection::Selection selection =
		selection_of(rules, attempt, reachable_in(policy, attempt.packet), is_granted);
	const inspection::Server server{inspection::Server::Handshake::assumed};
	Verdict verdict = verdict_on_connection(selection, attempt.visibility);
	const bool is_intercepted = verdict.step == Verdict::Step::intercept;
	if (is_intercepted)
		verdict = attempt.call ? verdict_on_call(selection, server, attempt)
				       : selection.best_case(server);
	verdict.decision.flags &= ~(NW_DECISION_HAS_GRANTS | NW_DECISION_ASKS_AUDIT);
	const bool has_cause = verdict.detail.empty() && verdict.reason != inspection::Reason::none &&
			       verdict.reason != inspection::Reason::policy;
	return {.decision = verdict.decision,
		.is_inspected = true,
		.is_intercepted = is_intercepted,
		.needs_certificate = selection.evaluate().step == Verdict::Step::needs_certificate,
		.needs_response = verdict.needs_response,
		.reason = has_cause ? std::string(inspection::row_of(verdict.reason).why) : verdict.detail,
		.injections = is_intercepted && verdict.step == Verdict::Step::allow
				      ? injections_of(selection, attempt)
				      : std::vector<std::string>()};
}

} // namespace

Prediction predict(const policy::CompiledPolicy &policy, const NameRules &rules, const Attempt &attempt)
{
	std::optional<NameVerdict> query;
	if (!attempt.name.empty())
		query = rules.evaluate(attempt.packet.source, attempt.name);
	const policy::IsGranted is_granted = grants_for(rules, query, attempt);
	Prediction prediction{policy::walk(policy, attempt.packet, is_granted)};
	const bool is_name_unknown = attempt.name.empty() && attempt.may_have_name;
	if ((prediction.decision.flags & NW_DECISION_HAS_TLS) && !is_name_unknown)
		prediction = apply_tls_rules(policy, rules, attempt, is_granted);
	prediction.query = std::move(query);
	return prediction;
}

bool is_tls(const Attempt &attempt)
{
	return attempt.call ? attempt.call->is_https : attempt.packet.destination_port != plain_http_port;
}

// Each rule is evaluated alone, in front of a default that denies.
Checks checks_of(const PolicyView &view, const Attempt &attempt)
{
	const auto &[written, policy, rules] = view;
	const std::vector<model::SourceGroup> &groups = policy.effective(written).source_groups;
	constexpr nw_decision denial{
		NW_VERDICT_denied_by_default, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0, NW_NO_RULE};
	const policy::IsGranted is_granted =
		attempt.name.empty()
			? policy::IsGranted()
			: grants_for(rules, rules.evaluate(attempt.packet.source, attempt.name), attempt);
	Checks checks;
	std::optional<model::Decider> last_step; // Its guard follows it.
	std::optional<bool>
		is_missed_allow_audited; // No default allows what an intercepting allow has missed.
	for (const nw_decision &decision : reachable_in(policy, attempt.packet)) {
		const model::Decider decider = model::Decider::of(decision);
		const Verdict verdict =
			selection_of(rules, attempt, {decision, denial}, is_granted).evaluate();
		if (decider == last_step || model::Decider::of(verdict.decision) != decider)
			continue;
		if (verdict.step == Verdict::Step::allow || verdict.step == Verdict::Step::deny) {
			const bool is_plain_default = decider.rule == NW_NO_RULE && !verdict.is_audited();
			checks.passes_rest = verdict.step == Verdict::Step::allow &&
					     (!is_plain_default || is_missed_allow_audited.value_or(true));
			break;
		}
		const model::Rule &rule = groups[model::index_of_group(decider.group)].rules[decider.rule];
		checks.steps.push_back({&*rule.match.tls, decision.verdict == NW_VERDICT_forwarded_in_xdp});
		last_step = decider;
		if (verdict.step == Verdict::Step::intercept && rule.action == model::Action::allow &&
		    !is_missed_allow_audited)
			is_missed_allow_audited = rule.mode == model::Mode::audit;
	}
	return checks;
}

std::string any_resolver_hint(const NameRules &rules, const model::Packet &packet)
{
	if (packet.protocol != NW_PROTOCOL_TCP ||
	    (packet.destination_port != plain_http_port && packet.destination_port != NW_PORT_HTTPS))
		return {};
	const auto allows_hosts = [](const NameRule &rule) {
		return rule.kind == NameRule::Kind::hosts && !rule.denies;
	};
	const NameRules::Tables &tables = rules.tables();
	for (const std::uint32_t rank : tables.deciding.ranks(tables.source_of(packet.source))) {
		const NameGroup &group = tables.ranked(rank);
		if (!group.takes_any_resolver && std::ranges::any_of(group.rules, allows_hosts))
			return "no DNS answer of this node has the address; if the client uses another "
			       "resolver, set any_resolver: true on group " +
			       group.id;
		if (group.last)
			break;
	}
	return {};
}

std::string private_address_hint(const NameRules &rules, const model::Packet &packet, std::string_view name)
{
	NameVerdict verdict = rules.evaluate(packet.source, name);
	verdict.other_groups.insert(verdict.other_groups.begin(), verdict.group);
	for (const model::GroupNumber group : verdict.other_groups) {
		const Membership membership = rules.membership(group, name).value_or(Membership());
		if (!membership.opens || membership.opens_address(packet.destination))
			continue;
		const std::uint16_t set = membership.public_sets.front();
		const NameRule *rule =
			set == NW_GRANT_SET_LOOSE ? nullptr : rules.tables().rule_of(group << 16 | set);
		return text(name, " has a private address, which a wildcard or a feed of ",
			    rule ? "rule " : "group ", rules.group_name(group), rule ? '/' + rule->id : "",
			    " does not open: allow the exact name, or set allow_private_answers: true on the "
			    "rule");
	}
	return {};
}

std::optional<nw_decision> query_denial(const NameVerdict &query, bool is_packet_allowed)
{
	if (query.is_allowed || (!query.is_by_name && !is_packet_allowed))
		return std::nullopt;
	const model::Decider decider{query.group, query.rule};
	const auto denial = static_cast<std::uint8_t>(query.rule == NW_NO_RULE ? NW_VERDICT_denied_by_group
									       : NW_VERDICT_denied_by_rule);
	return nw_decision{
		denial,    NW_DECISION_RAW_DENY, decider.group_word(), decider.rule_word(), NW_NO_GROUP, 0,
		NW_NO_RULE};
}

nw_decision Prediction::with_query() const
{
	if (!query)
		return decision;
	return query_denial(*query, decision.verdict == NW_VERDICT_forwarded_in_xdp).value_or(decision);
}

bool Prediction::is_allowed_without_audit() const
{
	return decision.verdict == NW_VERDICT_forwarded_in_xdp && !(decision.flags & NW_DECISION_RAW_DENY) &&
	       !(query && query->denies);
}

std::vector<policy::TestResult> run_all_tests(const model::Policy &policy,
					      const policy::CompiledPolicy &compiled)
{
	std::optional<NameRules> rules;
	return policy::run_tests(policy, compiled, [&](const model::PolicyTest &test) {
		const Attempt attempt{test.packet, test.hostname, test.call ? &*test.call : nullptr};
		return predict(compiled, rules ? *rules : rules.emplace(policy, compiled), attempt)
			.with_query();
	});
}

} // namespace neuwerk::names
