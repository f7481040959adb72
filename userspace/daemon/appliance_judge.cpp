// What the API asks about documents that nobody has applied: what would they change, do their tests pass?
#include "daemon/appliance.h"

#include "base/address.h"
#include "base/heap.h"
#include "daemon/control/ending_flows.h"
#include "daemon/dns/dns.h"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

// Pairs of decisions that are told apart; NodeAppliance::diff_example_limit_count of them are shown.
constexpr std::size_t disagreement_limit_count = 1000;

json::array array_of(const std::vector<std::string> &names)
{
	return json::array(names.begin(), names.end());
}

json::object object_of(const policy::Changes &changes)
{
	return {{"added", array_of(changes.added)},
		{"removed", array_of(changes.removed)},
		{"changed", array_of(changes.changed)},
		{"moved", array_of(changes.moved)}};
}

json::array array_of(const std::vector<policy::FieldChange> &changes)
{
	const auto value = [](const std::string &written) {
		return written.empty() ? json::value() : json::parse(written);
	};
	json::array out;
	for (const policy::FieldChange &change : changes)
		out.push_back(json::object{{"path", change.path},
					   {"field", change.field},
					   {"from", value(change.from)},
					   {"to", value(change.to)}});
	return out;
}

bool is_allowed(const nw_decision &decision)
{
	return decision.verdict == NW_VERDICT_forwarded_in_xdp;
}

json::object object_of(const policy::CompiledPolicy &policy, const nw_decision &decision)
{
	return {{"allowed", is_allowed(decision)},
		{"verdict", is_allowed(decision) ? std::string_view("allowed")
						 : verdict_name(static_cast<nw_verdict>(decision.verdict))},
		{"group", policy.group_name(model::Decider::of(decision))},
		{"rule", policy.rule_name(model::Decider::of(decision))}};
}

json::object object_of(const model::Packet &query)
{
	return {{"source", format_address(query.source)},
		{"destination", format_address(query.destination)},
		{"protocol", format_protocol(query.protocol)},
		{"source_port", query.source_port},
		{"destination_port", query.destination_port},
		{"icmp_type", query.icmp_type},
		{"icmp_code", query.icmp_code}};
}

// What the rule that decides asks of a packet, in the words of a document; null: a default decides.
json::value match_of(const model::Policy &policy, const nw_decision &decision)
{
	const auto [number, rule] = model::Decider::of(decision);
	const std::size_t group = model::index_of_group(number);
	if (group >= policy.source_groups.size() || rule >= policy.source_groups[group].rules.size())
		return nullptr;
	model::Policy only{.default_policy = policy.default_policy, .source_groups = {}, .tests = {}};
	only.source_groups.push_back({.id = {},
				      .priority = 0,
				      .mode = {},
				      .sources = {},
				      .rules = {policy.source_groups[group].rules[rule]},
				      .default_action = {}});
	return json::parse(policy::to_json(only)).at("source_groups").at(0).at("rules").at(0).at("match");
}

json::array examples_of(const Node::Judged &from, const Node::Judged &to,
			const std::vector<policy::Disagreement::Example> &examples)
{
	json::array out;
	for (const auto &example : examples) {
		json::object then = object_of(from.compiled, example.from);
		json::object now = object_of(to.compiled, example.to);
		then["match"] = match_of(from.policy, example.from);
		now["match"] = match_of(to.policy, example.to);
		out.push_back(json::object{{"packet", object_of(example.query)},
					   {"from", std::move(then)},
					   {"to", std::move(now)}});
	}
	return out;
}

// What closes comes first, and what opens gets as much room where it needs it: neither hides the other.
std::vector<policy::Disagreement::Example> shown_of(std::vector<policy::Disagreement::Example> examples,
						    std::size_t limit)
{
	const auto opening = std::ranges::stable_partition(
		examples, [](const auto &example) { return !is_allowed(example.to); });
	const std::size_t opening_count = opening.size(), closing_count = examples.size() - opening_count;
	const std::size_t room = std::max(limit / 2, limit - std::min(limit, opening_count));
	if (closing_count > room)
		examples.erase(examples.begin() + static_cast<std::ptrdiff_t>(room), opening.begin());
	if (examples.size() > limit)
		examples.erase(examples.begin() + static_cast<std::ptrdiff_t>(limit), examples.end());
	return examples;
}

json::value value_of(const Result<EndingFlows> &flows)
{
	if (!flows)
		return nullptr;
	return {{"active", flows->active}, {"judged", flows->judged}, {"ending", flows->ending}};
}

} // namespace

Result<std::string> NodeAppliance::diff_policies(const std::string &from, const std::string &to)
{
	const LargeWork work(from.size() + to.size());
	const auto then = parts_.node.judge(from);
	if (!then)
		return fail(then.error().kind, "from: " + then.error().what);
	const auto now = parts_.node.judge(to);
	if (!now)
		return fail(now.error().kind, "to: " + now.error().what);
	const auto nothing = parts_.node.judge(first_document);
	if (!nothing)
		return tl::unexpected(nothing.error());
	const auto lets_nothing_pass = [&](const Node::Judged &judged) {
		const auto passing = policy::disagree(nothing->compiled, judged.compiled, 1);
		return passing.complete && passing.examples.empty();
	};
	const auto difference = policy::compare(then->policy, now->policy);
	const auto found = policy::disagree(then->compiled, now->compiled, disagreement_limit_count);
	const auto shown = shown_of(found.examples, diff_example_limit_count);
	const auto opening = std::ranges::count_if(
		found.examples, [](const auto &example) { return is_allowed(example.to); });
	const names::NameRules old_names(then->policy), new_names(now->policy);
	const bool is_exact = found.complete && old_names.is_like(new_names);
	const auto walk = [&](const policy::CompiledPolicy &compiled, const model::Packet &packet) {
		const std::string name = parts_.dns ? parts_.dns->name_of(packet.destination) : "";
		return name.empty()
			       ? policy::walk(compiled, packet)
			       : names::walk(compiled, &compiled == &now->compiled ? new_names : old_names,
					     packet, name);
	};
	const auto flows =
		count_ending_flows(parts_.node.poller(), parts_.clock, then->compiled, now->compiled, walk);
	return json::serialize(json::object{
		{"equivalent", is_exact && found.examples.empty()},
		{"complete", is_exact && shown.size() == found.examples.size()},
		{"default_policy_changed", difference.default_changed},
		{"groups", object_of(difference.groups)},
		{"rules", object_of(difference.rules)},
		{"fields", array_of(difference.fields)},
		{"opens", opening},
		{"closes", static_cast<std::ptrdiff_t>(found.examples.size()) - opening},
		{"closes_everything", lets_nothing_pass(*now) && !lets_nothing_pass(*then)},
		{"flows", value_of(flows)},
		{"examples", examples_of(*then, *now, shown)},
	});
}

Result<std::string> NodeAppliance::test_policy(const std::string &document)
{
	const auto judged = parts_.node.judge(document);
	if (!judged)
		return tl::unexpected(judged.error());
	json::array tests;
	bool all_passed = true;
	for (const policy::TestResult &result : policy::run_tests(judged->policy, judged->compiled)) {
		all_passed &= result.passed;
		json::object test = object_of(judged->compiled, result.decision);
		test["name"] = result.name;
		test["passed"] = result.passed;
		test["detail"] = result.what;
		tests.push_back(std::move(test));
	}
	return json::serialize(json::object{{"passed", all_passed}, {"tests", std::move(tests)}});
}

} // namespace neuwerk::daemon
