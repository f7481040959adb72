// Turns differences and test results into the responses of the API.
#include "controller/policy/preview/preview.h"

#include "base/address.h"
#include "policy/access/access.h"
#include "policy/model/verdicts.h"
#include "policy/dns/connection.h"
#include "path/inspect.h"
#include "policy/tls_image.h"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

// Bounds the distinct pairs of decisions. diff_example_limit_count of them are shown.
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

bool closes(const names::NamedExample &example)
{
	return is_allowed(example.from) && !is_allowed(example.to);
}

json::object object_of(const policy::CompiledPolicy &policy, const nw_decision &decision,
		       const model::Packet &packet)
{
	json::object out{{"allowed", is_allowed(decision)},
			 {"verdict", is_allowed(decision) ? std::string_view("allowed")
							  : model::verdict_name(decision.verdict)},
			 {"group", policy.group_name(model::Decider::of(decision))},
			 {"rule", policy.rule_name(model::Decider::of(decision))}};
	if (policy.rejects(decision))
		out["rejected"] = true;
	if (const auto target = policy.target_of(decision, packet.destination_port))
		out["forward_to"] = format_endpoint(*target);
	return out;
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

// Returns the `match` of the deciding rule, or null if a default decides.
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

// Returns whether an inbound rule with `to` has decided.
bool names_destination(const names::PolicyView &view, const nw_decision &decision)
{
	const std::string_view id = view.compiled.rule_name(model::Decider::of(decision));
	return std::ranges::any_of(view.policy.inbound, [&](const model::InboundRule &rule) {
		return rule.id == id && !rule.destinations.empty();
	});
}

json::array examples_of(const names::PolicyView &from, const names::PolicyView &to,
			const std::vector<names::NamedExample> &examples)
{
	json::array out;
	for (const auto &example : examples) {
		json::object then = object_of(from.compiled, example.from, example.query);
		json::object now = object_of(to.compiled, example.to, example.query);
		then["match"] = match_of(from.policy, example.from);
		now["match"] = match_of(to.policy, example.to);
		json::object packet = object_of(example.query);
		if (policy::is_inbound_rule(example.from) || policy::is_inbound_rule(example.to)) {
			packet["inbound"] = true;
			// The compiler knows no external address, so the destination is arbitrary.
			if (!names_destination(from, example.from) && !names_destination(to, example.to))
				packet["any_external_address"] = true;
		}
		if (!example.hostname.empty())
			packet["hostname"] = example.hostname;
		out.push_back(json::object{
			{"packet", std::move(packet)}, {"from", std::move(then)}, {"to", std::move(now)}});
	}
	return out;
}

// Newly denied examples come first. Newly allowed ones get at least half of the limit if they need it.
std::vector<names::NamedExample> shown_of(std::vector<names::NamedExample> examples, std::size_t limit)
{
	const auto opening =
		std::ranges::stable_partition(examples, [](const auto &example) { return closes(example); });
	const std::size_t opening_count = opening.size(), closing_count = examples.size() - opening_count;
	const std::size_t room = std::max(limit / 2, limit - std::min(limit, opening_count));
	if (closing_count > room)
		examples.erase(examples.begin() + static_cast<std::ptrdiff_t>(room), opening.begin());
	if (examples.size() > limit)
		examples.erase(examples.begin() + static_cast<std::ptrdiff_t>(limit), examples.end());
	return examples;
}

// Whether a decision needs a grant of a dns_hostname, for which no sample name may be known.
bool is_by_pattern(const model::Policy &policy, const nw_decision &decision)
{
	if (decision.grant_set == 0)
		return false;
	if (nw_needs_no_grant(&decision)) // No name opens the address of such a TLS rule either.
		return true;
	if (decision.group >= policy.source_groups.size()) // a group for stale Kubernetes members
		return false;
	const std::vector<model::Rule> &rules = policy.source_groups[decision.group].rules;
	if (decision.rule < rules.size())
		return rules[decision.rule].match.dns_hostname.has_value();
	return std::ranges::any_of(rules, [](const model::Rule &rule) {
		return rule.match.dns_hostname && !rule.strict_dns_binding &&
		       rule.action == model::Action::allow;
	});
}

// A rule that has expired, or whose sets are empty, is compiled for 0.0.0.0, which no packet can reach.
bool is_by_empty_rule(const names::PolicyView &view, const nw_decision &decision)
{
	const auto [number, rule] = model::Decider::of(decision);
	const std::vector<model::SourceGroup> &groups = view.compiled.effective(view.policy).source_groups;
	const std::size_t group = model::index_of_group(number);
	return group < groups.size() && rule < groups[group].rules.size() &&
	       groups[group].rules[rule].match.destinations == std::vector<Network>{{ipv4(0), 32}};
}

// The comparison of packets assumes an address that every name has opened. That misleads when names change.
std::vector<names::NamedExample> with_names(const policy::Disagreement &packets,
					    const names::PolicyView &from, const names::PolicyView &to)
{
	std::vector<names::NamedExample> examples = names::differences(from, to, disagreement_limit_count);
	const bool has_same_names = from.rules.is_like(to.rules);
	for (const policy::Disagreement::Example &packet : packets.examples) {
		const auto is_same_pair = [&](const names::NamedExample &each) {
			return !each.hostname.empty() &&
			       model::Decider::of(each.from) == model::Decider::of(packet.from) &&
			       model::Decider::of(each.to) == model::Decider::of(packet.to);
		};
		if (is_by_empty_rule(from, packet.from) || is_by_empty_rule(to, packet.to))
			continue;
		if (is_allowed(packet.from) == is_allowed(packet.to)) {
			examples.push_back({packet, {}});
			continue;
		}
		if (packet.from.grant_set == 0 && packet.to.grant_set == 0)
			std::erase_if(examples, is_same_pair);
		else if (std::ranges::any_of(examples, is_same_pair) ||
			 !(has_same_names || is_by_pattern(from.policy, packet.from) ||
			   is_by_pattern(to.policy, packet.to)))
			continue;
		examples.push_back({packet, {}});
	}
	return examples;
}

json::array examples_of(const EndingFlows &flows)
{
	json::array out;
	for (const auto &[packet, hostname] : flows.examples)
		out.emplace_back(object_of(packet)).as_object()["hostname"] = hostname;
	return out;
}

json::object object_of(const access_review::Changes &changes)
{
	constexpr std::array effect_names{"closes", "opens", "redirects", "inspects"};
	constexpr std::size_t rule_limit_count = 5;
	const auto first_of = [](const std::set<std::string> &rules) {
		json::array names;
		for (const std::string &rule : rules)
			if (names.size() < rule_limit_count)
				names.emplace_back(rule);
		if (rules.size() > rule_limit_count)
			names.emplace_back(std::to_string(rules.size() - rule_limit_count) + " more");
		return names;
	};
	json::array items;
	for (const access_review::Change &change : changes.items) {
		json::object example = object_of(change.example);
		if (!change.example_name.empty())
			example["hostname"] = change.example_name;
		if (change.traffic.direction != access_review::Direction::outbound)
			example["inbound"] = true;
		items.push_back(json::object{
			{"effect", effect_names.at(static_cast<std::size_t>(change.traffic.effect))},
			{"sentence", change.sentence},
			{"conditional", !change.traffic.resolved_to.empty()},
			{"example", std::move(example)},
			{"rules_before", first_of(change.rules_before)},
			{"rules_after", first_of(change.rules_after)}});
	}
	return {{"complete", changes.is_complete}, {"changes", std::move(items)}};
}

json::value value_of(const Result<EndingFlows> &flows)
{
	if (!flows)
		return nullptr;
	return {{"active", flows->active}, {"judged", flows->judged}, {"ending", flows->ending}};
}

} // namespace

std::string difference_report(const names::PolicyView &from, const names::PolicyView &to,
			      const policy::CompiledPolicy &nothing, const Result<EndingFlows> &flows,
			      const sets::Lists &feeds, const std::vector<std::string> &warnings)
{
	const auto lets_nothing_pass = [&](const names::PolicyView &view) {
		const auto passing = policy::disagree(nothing, view.compiled, 1);
		return passing.complete && passing.examples.empty();
	};
	const auto difference = policy::compare(from.policy, to.policy);
	const auto found = policy::disagree_in_detail(from.compiled, to.compiled, disagreement_limit_count);
	const auto examples = with_names(found, from, to);
	const auto shown = shown_of(examples, diff_example_limit_count);
	const auto opening = std::ranges::count_if(examples, [](const auto &example) {
		return !is_allowed(example.from) && is_allowed(example.to);
	});
	const std::string tls_image = policy::tls_image_of(to.policy);
	bool is_exact = found.complete && from.rules.is_like(to.rules) &&
			policy::tls_image_of(from.policy) == tls_image;
	// The same TLS rules can still meet other connections.
	const access_review::Changes access = is_exact && examples.empty() && tls_image.empty()
						      ? access_review::Changes()
						      : access_review::access_changes(from, to, feeds);
	is_exact &= std::ranges::none_of(access.items, [](const access_review::Change &change) {
		return change.traffic.effect == access_review::Effect::inspects;
	});
	const bool is_equivalent = is_exact && examples.empty();
	return json::serialize(json::object{
		{"equivalent", is_equivalent},
		{"complete", is_exact && shown.size() == examples.size()},
		{"default_policy_changed", difference.default_changed},
		{"groups", object_of(difference.groups)},
		{"rules", object_of(difference.rules)},
		{"fields", array_of(difference.fields)},
		{"access", object_of(is_equivalent ? access_review::Changes() : access)},
		{"warnings", array_of(warnings)},
		{"opens", opening},
		{"closes", std::ranges::count_if(examples, closes)},
		{"closes_everything", lets_nothing_pass(to) && !lets_nothing_pass(from)},
		{"flows", value_of(flows)},
		{"ending_flows", examples_of(flows.value_or(EndingFlows()))},
		{"examples", examples_of(from, to, shown)},
	});
}

std::string test_report(const model::Policy &policy, const policy::CompiledPolicy &compiled)
{
	json::array tests;
	bool all_passed = true;
	for (const policy::TestResult &result : names::run_all_tests(policy, compiled)) {
		all_passed &= result.passed;
		json::object test = object_of(compiled, result.decision, policy.tests[tests.size()].packet);
		test["name"] = result.name;
		test["passed"] = result.passed;
		test["detail"] = result.what;
		tests.push_back(std::move(test));
	}
	return json::serialize(json::object{{"passed", all_passed}, {"tests", std::move(tests)}});
}

} // namespace neuwerk::daemon
