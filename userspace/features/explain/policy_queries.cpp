// Compiles documents that are not applied, for policy/diff and policy/test.
#include "features/explain/policy_queries.h"

#include "base/error_cause.h"
#include "base/heap.h"
#include "base/text.h"
#include "controller/policy/preview/preview.h"
#include "controller/sets/named/named_sets.h"
#include "policy/dns/connection.h"
#include "policy/model/rule_traits.h"
#include "features/explain/explain.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

namespace {

// Returns "rule 'office/read' intercepts", or an empty text. A rule for plain HTTP needs no CA.
std::string decrypting_rules(const model::Policy &policy)
{
	const std::vector<model::PortRange> plain_http{{80, 80}};
	std::set<std::string> names;
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules)
			if (intercepts(rule) && rule.match.destination_ports != plain_http)
				names.insert(text(group.id, '/', rule.id));
	if (names.empty())
		return {};
	return text("rule '", *names.begin(), '\'',
		    names.size() == 1 ? " intercepts" : text(" and ", names.size() - 1, " more intercept"));
}

} // namespace

Result<std::string> NodePolicyQueries::explain(const std::string &request)
{
	return explain_packet({node_, dns_, sets_, expired_rules_, lacks_ca_()}, request);
}

std::vector<std::string> NodePolicyQueries::warnings_about(const NodeMonitor::Draft &draft) const
{
	std::vector<std::string> warnings = missing_inputs_(draft.policy);
	if (const std::string rules =
		    lacks_ca_() ? decrypting_rules(draft.compiled.effective(draft.policy)) : "";
	    !rules.empty())
		warnings.insert(warnings.begin(), rules + ", but there is no valid interception CA, so those "
							  "TLS connections are reset");
	return warnings;
}

Result<std::string> NodePolicyQueries::diff_policies(const std::string &from, const std::string &to)
{
	const LargeWork work(from.size() + to.size());
	const auto then = node_.compile(from);
	if (!then)
		return fail(then.error().kind, "from: " + then.error().what, ErrorCause::invalid_from_policy);
	const auto now = node_.compile(to);
	if (!now)
		return fail(now.error().kind, "to: " + now.error().what, ErrorCause::invalid_to_policy);
	const auto nothing = NW_TRY(node_.compile(first_document));
	const names::NameRules old_names(then->policy, then->compiled), new_names(now->policy, now->compiled);
	const auto walk = [&](const policy::CompiledPolicy &compiled, const model::Packet &packet,
			      const std::string &server_name) {
		const std::string name =
			server_name.empty() && dns_ ? dns_->name_of(packet.destination) : server_name;
		const auto others =
			server_name.empty() && dns_ ? dns_->names_at(packet) : std::vector<std::string>();
		names::Attempt attempt{
			.packet = packet, .name = name, .may_have_name = true, .other_names = others};
		const names::Prediction before = names::predict(then->compiled, old_names, attempt);
		if (&compiled == &then->compiled)
			return before.decision;
		attempt.may_have_name = false;
		attempt.visibility = names::Visibility::nothing;
		// If the old policy would have ended an unread connection, this one was read.
		const bool is_read = !server_name.empty() ||
				     names::predict(then->compiled, old_names, attempt).decision.verdict !=
					     NW_VERDICT_forwarded_in_xdp;
		if (is_read) {
			attempt.may_have_name = true;
			attempt.visibility = before.is_intercepted      ? names::Visibility::everything
					     : before.needs_certificate ? names::Visibility::handshake
									: names::Visibility::server_name;
		}
		return names::predict(compiled, new_names, attempt).decision;
	};
	auto flows = count_ending_flows(node_.poller(), clock_, then->compiled, now->compiled, walk);
	if (flows && dns_)
		for (auto &[packet, hostname] : flows->examples)
			if (hostname.empty())
				hostname = dns_->name_for(telemetry::listed_flow(packet, 0)).text;
	return difference_report({then->policy, then->compiled, old_names},
				 {now->policy, now->compiled, new_names}, nothing.compiled, flows,
				 sets_ ? sets_->lists(sets::ListKind::feed) : sets::Lists(),
				 warnings_about(*now));
}

Result<std::string> NodePolicyQueries::test_policy(const std::string &document)
{
	return node_.compile(document).transform(
		[](const NodeMonitor::Draft &draft) { return test_report(draft.policy, draft.compiled); });
}

} // namespace neuwerk::daemon
