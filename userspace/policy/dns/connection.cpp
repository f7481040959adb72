// Combines the rules of the DNS proxy with the compiled policy.
#include "policy/dns/connection.h"

#include "abi/verdict.h"

#include <algorithm>

namespace neuwerk::names {

policy::IsGranted grants_for(const NameRules &rules, const Address &client, std::string_view name,
			     std::span<const std::string_view> targets)
{
	NameVerdict verdict = rules.evaluate(client, name);
	verdict.other_groups.push_back(verdict.group);
	std::vector<std::uint32_t> granted;
	for (const model::GroupNumber group : verdict.other_groups) {
		const Membership membership = rules.membership(group, name, targets).value_or(Membership());
		for (const std::uint16_t set : membership.sets)
			granted.push_back(group << 16 | set);
		std::ranges::copy(membership.denials, std::back_inserter(granted));
	}
	return [granted](std::uint32_t group, std::uint32_t set) {
		return std::ranges::count(granted, group << 16 | set) != 0;
	};
}

nw_decision walk(const policy::CompiledPolicy &policy, const NameRules &rules, const model::Packet &packet,
		 std::string_view name)
{
	return predict(policy, rules, {packet, name}).decision;
}

nw_decision connect(const policy::CompiledPolicy &policy, const NameRules &rules, const model::Packet &packet,
		    std::string_view name, const model::HttpCall *call)
{
	const nw_decision decision = predict(policy, rules, {packet, name, call}).decision;
	if (name.empty())
		return decision;
	const NameVerdict verdict = rules.evaluate(packet.source, name);
	if (verdict.is_allowed || (!verdict.is_by_name && decision.verdict != NW_VERDICT_forwarded_in_xdp))
		return decision;
	const model::Decider decider{verdict.group, verdict.rule};
	const auto denial = static_cast<std::uint8_t>(verdict.rule == NW_NO_RULE ? NW_VERDICT_denied_by_group
										 : NW_VERDICT_denied_by_rule);
	return {denial,    NW_DECISION_RAW_DENY, decider.group_word(), decider.rule_word(), NW_NO_GROUP, 0,
		NW_NO_RULE};
}

std::vector<policy::TestResult> run_all_tests(const model::Policy &policy,
					      const policy::CompiledPolicy &compiled)
{
	std::optional<NameRules> rules;
	return policy::run_tests(policy, compiled, [&](const model::PolicyTest &test) {
		return connect(compiled, rules ? *rules : rules.emplace(policy, compiled), test.packet,
			       test.hostname, test.call ? &*test.call : nullptr);
	});
}

} // namespace neuwerk::names
