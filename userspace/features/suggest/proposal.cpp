// Edits the text of a policy, reads it again, and checks that only the planned rules are new.
#include "features/suggest/proposal.h"

#include "base/text.h"
#include "policy/dns/connection.h"
#include "policy/language/language.h"
#include "features/suggest/diagnostics.h"
#include "features/suggest/rule_text.h"
#include "features/suggest/threat_checks.h"

namespace neuwerk::suggest {

namespace {

constexpr int attempt_limit_count = 3;

// Priorities shift with an insertion. Only the order that they give must stay.
template <typename Item>
void sort_by_priority(std::vector<Item> &items)
{
	if (!std::ranges::is_sorted(items, {}, &Item::priority))
		std::ranges::stable_sort(items, {}, &Item::priority);
	for (Item &item : items)
		item.priority = 0;
}

model::Policy without_rules(model::Policy policy, const std::vector<NewRule> &rules)
{
	std::set<std::string_view> new_groups;
	std::set<std::pair<std::string_view, std::string_view>> new_rules;
	for (const NewRule &rule : rules) {
		new_rules.emplace(rule.group, rule.id);
		if (rule.place.new_group_for)
			new_groups.insert(rule.group);
	}
	std::erase_if(policy.source_groups,
		      [&](const model::SourceGroup &group) { return new_groups.contains(group.id); });
	for (model::SourceGroup &group : policy.source_groups) {
		std::erase_if(group.rules, [&](const model::Rule &rule) {
			return new_rules.contains({group.id, rule.id});
		});
		sort_by_priority(group.rules);
	}
	sort_by_priority(policy.source_groups);
	return policy;
}

void add_tests(const Evaluator &next, const NewRule &rule, Proposal &proposal)
{
	std::set<std::string> tested;
	for (const Connection &connection : rule.connections) {
		if (!next.allows(connection)) {
			proposal.ineffective.insert(proposal.rules.size() - 1);
			return;
		}
		if (tested.size() == tests_per_rule_count ||
		    next.policy.tests.size() + proposal.tests.size() >= policy::test_limit_count ||
		    !tested.insert(connection.description()).second)
			continue;
		const auto decider = model::Decider::of(next.decide(connection));
		const std::string_view id = next.compiled.rule_name(decider);
		proposal.tests.push_back(test_yaml(
			connection, text(next.compiled.group_name(decider), id.empty() ? "" : "/", id)));
	}
}

void note_side_effects(const Evaluator &current, const Evaluator &next, const std::vector<NewRule> &rules,
		       std::set<std::string> &notes)
{
	const auto note_names = [&](const std::string &group, const Address &client) {
		const bool loses_names =
			current.resolves_every_name(client) && !next.resolves_every_name(client);
		if (loses_names)
			notes.insert(text("This is the first hostname rule for clients of group ", group,
					  ". In enforce mode, names without a rule then stop resolving."));
		return loses_names;
	};
	for (const NewRule &rule : rules)
		note_names(rule.group, rule.connections.front().packet.source);
	for (const model::SourceGroup &group : current.compiled.effective(current.policy).source_groups)
		for (const Network &clients : group.sources.prefixes) // Groups may overlap.
			if (note_names(group.id, clients.address))
				break;
	for (const NewRule &rule : rules)
		if (rule.place.new_group_for && inherited_by(current, rule.place).mode == model::Mode::audit)
			notes.insert(text("Group ", rule.group, " only audits threats, like group ",
					  current.policy.source_groups[rule.place.group].id,
					  ". Enforce both together."));
	if (current.name_rules.has_packet_order() != next.name_rules.has_packet_order() &&
	    (current.name_rules.has_hostname_rules() || current.policy.source_groups.size() > 1))
		notes.insert("The first `hosts` rule sets dns_order to packet for all groups. Check the "
			     "effect with `neuwerkctl policy diff`.");
	const auto results = names::run_all_tests(next.policy, next.compiled);
	if (const auto failed = std::ranges::find(results, false, &policy::TestResult::passed);
	    failed != results.end())
		notes.insert(text("The existing test '", failed->name,
				  "' fails, so the document cannot be applied yet: ", failed->what, '.'));
}

Result<Proposal> edit_source(const std::string &source, const Evaluator &current,
			     const std::vector<NewRule> &rules, const Load &load)
{
	const auto with_rules = yaml::insert_items(source, insertions_of(current, rules));
	const auto next = with_rules.and_then(load);
	if (!next)
		return fail(ErrorKind::conflict, "the new rules do not fit the policy: " + next.error().what);
	model::Policy expected = without_rules(current.policy, {});
	expected.asks_packet_order =
		next->policy.asks_packet_order; // The first hosts rule ends another order.
	if (without_rules(next->policy, rules) != expected)
		return fail(ErrorKind::conflict, "a new rule would reorder a list in which only some items "
						 "have a `priority`: give one to all or none");
	Proposal proposal;
	for (const NewRule &rule : rules) {
		proposal.rules.push_back(rule_yaml(current.policy, rule));
		add_tests(*next, rule, proposal);
	}
	note_side_effects(current, *next, rules, proposal.notes);
	auto document = yaml::insert_items(*with_rules, {{"", "tests", SIZE_MAX, proposal.tests}});
	const auto tested = document.and_then(
		[](const std::string &written) { return policy::parse(written, policy::Syntax::yaml); });
	if (!tested || tested->tests.size() != next->policy.tests.size() + proposal.tests.size())
		return fail(ErrorKind::conflict, "the new tests do not fit the policy");
	proposal.document = std::move(*document);
	const RuleLines lines(proposal.document);
	for (const NewRule &rule : rules) {
		const std::size_t group = model::index_of_group(next->name_rules.group_named(rule.group));
		const std::vector<model::Rule> &all = next->policy.source_groups.at(group).rules;
		proposal.lines.push_back(lines.of(
			group, static_cast<std::size_t>(std::ranges::find(all, rule.id, &model::Rule::id) -
							all.begin())));
	}
	return proposal;
}

Result<Proposal> write_rules(const std::string &source, const Evaluator &current,
			     const std::vector<NewRule> &rules, const Load &load)
{
	if (rules.empty())
		return Proposal{source};
	auto proposal = edit_source(source, current, rules, load);
	if (proposal)
		return proposal;
	proposal = expanded_yaml(source, current.policy.default_policy)
			   .and_then([&](const std::string &expanded) {
				   return edit_source(expanded, current, rules, load);
			   });
	if (proposal)
		proposal->notes.insert("The document was rewritten without its comments, because a list "
				       "cannot be extended in place. A YAML anchor may share it.");
	return proposal;
}

} // namespace

Result<std::string> expanded_yaml(const std::string &document, model::Action default_policy)
{
	const auto accepted = NW_TRY(
		policy::accept(document, policy::syntax_of(document),
			       {.default_if_absent = default_policy, .writer = policy::Writer::record}));
	return policy::to_yaml(accepted.stored);
}

Result<Proposal> write_proposal(const std::string &source, const Evaluator &current, Plan &plan,
				const Load &load)
{
	for (int attempt = 0; attempt < attempt_limit_count; attempt++) {
		auto proposal = write_rules(source, current, plan.rules, load);
		if (!proposal || proposal->ineffective.empty())
			return proposal;
		for (std::size_t index = 0; NewRule & rule : std::exchange(plan.rules, {}))
			if (!proposal->ineffective.contains(index++))
				plan.rules.push_back(std::move(rule));
			else
				for (const Connection &each : rule.connections)
					plan.skipped[{"one new rule cannot allow this connection: edit the "
						      "policy instead",
						      rule.group, each.description()}] += each.count;
	}
	return fail(ErrorKind::conflict, "the new rules depend on each other: select fewer of them");
}

} // namespace neuwerk::suggest
