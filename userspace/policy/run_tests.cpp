// Asks the compiled policy about the packets of the document's own tests.
#include "policy/policy.h"

#include "base/text.h"
#include "model/verdicts.h"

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

} // namespace

std::vector<TestResult> run_tests(const model::Policy &policy, const CompiledPolicy &compiled,
				  const Connect &connect)
{
	std::vector<TestResult> results;
	for (std::size_t i = 0; i < policy.tests.size(); i++) {
		const model::PolicyTest &test = policy.tests[i];
		nw_decision decision = walk(compiled, test.packet);
		if (connect && (!test.hostname.empty() || test.call || decision.flags & NW_DECISION_HAS_TLS))
			decision = connect(test);
		const bool allowed = decision.verdict == NW_VERDICT_forwarded_in_xdp;
		const bool as_expected = allowed == (test.expect == model::Action::allow);
		const bool right_rule = !test.rule || names_decider(compiled, decision, *test.rule);
		const std::string_view verdict = allowed ? "allowed" : model::verdict_name(decision.verdict);
		std::string what = text(verdict, " by ", decided_by(compiled, decision));
		if (!as_expected)
			what = text("expected ", test.expect == model::Action::allow ? "allow" : "deny",
				    ", but it is ", what);
		else if (!right_rule)
			what = text("expected rule ", *test.rule, ", but it is ", what);
		results.push_back({.name = test.name.empty() ? text("tests[", i, ']') : test.name,
				   .passed = as_expected && right_rule,
				   .what = std::move(what),
				   .decision = decision});
	}
	return results;
}

} // namespace neuwerk::policy
