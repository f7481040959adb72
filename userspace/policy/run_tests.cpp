// Asks the compiled policy about the packets of the document's own tests.
#include "policy/compile.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/model/verdicts.h"

namespace neuwerk::policy {

namespace {

std::string decided_by(const CompiledPolicy &compiled, const nw_decision &decision)
{
	const std::string_view group = compiled.group_name(model::Decider::of(decision));
	const std::string_view rule = compiled.rule_name(model::Decider::of(decision));
	return rule.empty() ? std::string(group) : text(group, '/', rule);
}

bool names_decider(const CompiledPolicy &compiled, const nw_decision &decision, const std::string &wanted)
{
	return wanted == compiled.rule_name(model::Decider::of(decision)) ||
	       wanted == decided_by(compiled, decision);
}

nw_decision decision_for(const model::PolicyTest &test, const CompiledPolicy &compiled,
			 const Connect &connect)
{
	if (test.is_inbound)
		return walk_inbound(compiled, test.packet, test.target ? std::optional(true) : std::nullopt);
	const nw_decision decision = walk(compiled, test.packet);
	if (connect && (!test.hostname.empty() || test.call || decision.flags & NW_DECISION_HAS_TLS))
		return connect(test);
	// Otherwise a test that expects deny for an outside source would pass although the port is open.
	if (decision.verdict == NW_VERDICT_dropped_external_source && !compiled.tables().inbound->empty())
		return walk_inbound(compiled, test.packet);
	return decision;
}

// Empty if the test passes.
std::string unmet_expectation(const model::PolicyTest &test, const CompiledPolicy &compiled,
			      const nw_decision &decision)
{
	const bool allowed = decision.verdict == NW_VERDICT_forwarded_in_xdp;
	if (allowed != (test.expect == model::Action::allow) ||
	    (test.expects_reject && !compiled.rejects(decision)))
		return action_name(test.expect, test.expects_reject);
	if (test.rule && !names_decider(compiled, decision, *test.rule))
		return "rule " + *test.rule;
	const Endpoint target =
		compiled.target_of(decision, test.packet.destination_port).value_or(Endpoint());
	if (test.target && test.target != target && test.target != Endpoint{target.address, 0})
		return "a forward to " +
		       format_endpoint({test.target->address,
					test.target->port != 0 ? test.target->port : target.port});
	return {};
}

std::string result_words(const model::PolicyTest &test, const CompiledPolicy &compiled,
			 const nw_decision &decision)
{
	const std::string by = " by " + decided_by(compiled, decision);
	if (const auto target = compiled.target_of(decision, test.packet.destination_port))
		return text("forwarded to ", format_endpoint(*target), by);
	if (decision.verdict == NW_VERDICT_forwarded_in_xdp)
		return "allowed" + by;
	if (decision.verdict == NW_VERDICT_dropped_no_flow)
		return "dropped: no inbound rule matches";
	return text(compiled.rejects(decision) ? "rejected" : model::verdict_name(decision.verdict), by);
}

} // namespace

std::vector<TestResult> run_tests(const model::Policy &policy, const CompiledPolicy &compiled,
				  const Connect &connect)
{
	std::vector<TestResult> results;
	for (std::size_t i = 0; i < policy.tests.size(); i++) {
		const model::PolicyTest &test = policy.tests[i];
		const nw_decision decision = decision_for(test, compiled, connect);
		const std::string unmet = unmet_expectation(test, compiled, decision);
		std::string what = result_words(test, compiled, decision);
		if (!unmet.empty())
			what = text("expected ", unmet, ", but it is ", what);
		results.push_back({.name = test.name.empty() ? text("tests[", i, ']') : test.name,
				   .passed = unmet.empty(),
				   .what = std::move(what),
				   .decision = decision});
	}
	return results;
}

} // namespace neuwerk::policy
