// Finds the enforced denies that audit mode opens, by compiling the policy once more without the audited
// denies.
#include "policy/policy.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "policy/document/document.h"
#include "policy/model/rule_traits.h"

#include <algorithm>
#include <map>
#include <utility>

namespace neuwerk::policy {

namespace {

constexpr std::size_t pair_limit_count = 200; // of decisions that differ
constexpr std::size_t shown_count = 5;        // enforced denies that are named for one audited deny

bool is_passing_deny(const model::SourceGroup &group, const model::Rule &rule)
{
	return rule.mode == model::Mode::audit && rule.action == model::Action::deny &&
	       !only_reports(group, rule);
}

bool has_audited_default(const model::SourceGroup &group)
{
	return group.mode == model::Mode::audit && group.default_action == model::Action::deny;
}

bool has_audited_deny(const model::SourceGroup &group)
{
	return has_audited_default(group) ||
	       std::ranges::any_of(group.rules, std::bind_front(is_passing_deny, std::cref(group)));
}

// Rules keep their priority, so those that stay keep their order.
model::Policy without_audited_denies(model::Policy policy)
{
	for (model::SourceGroup &group : policy.source_groups) {
		std::erase_if(group.rules, std::bind_front(is_passing_deny, std::cref(group)));
		if (has_audited_default(group))
			group.default_action.reset();
	}
	return policy;
}

std::string name_of(const CompiledPolicy &policy, const nw_decision &decision)
{
	if (decision.group == NW_NO_GROUP)
		return "default_policy";
	const std::string_view group = policy.group_name(model::Decider::of(decision));
	const std::string_view rule = policy.rule_name(model::Decider::of(decision));
	return rule.empty() ? text("the default_action of ", quoted(group)) : quoted(text(group, '/', rule));
}

std::string packet_words(const model::Packet &packet)
{
	const std::string protocol = format_protocol(packet.protocol);
	const std::string to = format_address(packet.destination);
	return text(protocol, ' ', format_address(packet.source), " -> ",
		    packet.destination_port != 0 ? with_port(to, packet.destination_port) : to);
}

} // namespace

std::vector<Warning> opened_by_audit(const model::Policy &policy, const CompiledPolicy &compiled,
				     const Compile &compile)
{
	if (std::ranges::none_of(policy.source_groups, has_audited_deny))
		return {};
	const auto without = compile(without_audited_denies(policy));
	if (!without) // it exceeds the limits, so nothing is reported
		return {};
	struct Opened {
		std::vector<std::string> names;
		model::Packet example;
	};
	std::map<std::string, Opened> opened; // by the audited deny
	for (const auto &[query, from, to] : disagree(compiled, *without, pair_limit_count).examples) {
		// Two denies by name usually cover different names.
		const bool denies = to.verdict != NW_VERDICT_forwarded_in_xdp &&
				    !(from.flags & to.flags & NW_DECISION_DENIES_NAME);
		if (!(from.flags & NW_DECISION_RAW_DENY) || from.verdict != NW_VERDICT_forwarded_in_xdp ||
		    !denies)
			continue;
		const auto [at, is_new] = opened.try_emplace(name_of(compiled, from), Opened{{}, query});
		const std::string name = name_of(*without, to);
		if (std::ranges::find(at->second.names, name) == at->second.names.end())
			at->second.names.push_back(name);
	}
	std::vector<Warning> warnings;
	for (const auto &[opener, found] : opened) {
		std::string names;
		for (std::size_t i = 0; i < std::min(found.names.size(), shown_count); i++)
			names += (i ? ", " : "") + found.names[i];
		if (found.names.size() > shown_count)
			names += text(" and ", found.names.size() - shown_count, " more");
		warnings.push_back(
			{"source_groups", text("audit mode: ", opener, " allows traffic that is denied by ",
					       names, ", such as ", packet_words(found.example))});
	}
	return warnings;
}

} // namespace neuwerk::policy
