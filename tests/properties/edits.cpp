// New rules come from another scenario, or are old ones with the other action.
#include "properties/edits.h"

#include "base/text.h"
#include "properties/embedding.h"
#include "properties/shapes.h"

namespace neuwerk::properties {

namespace {

// A document cannot express every rule of a model, such as ports for a protocol without ports.
std::string stored_form(model::Policy policy)
{
	const auto accepted = [](const model::Policy &whole) {
		return policy::accept(policy::to_json(whole), policy::Syntax::json,
				      {.writer = policy::Writer::client});
	};
	for (model::SourceGroup &group : policy.source_groups)
		std::erase_if(group.rules, [&](const model::Rule &rule) {
			return !accepted({model::Action::deny,
					  {{"g", 0, group.mode, {{Network()}, {}}, {rule}, {}}},
					  {}});
		});
	return accepted(policy).value().stored;
}

void replace_value(std::string &json, std::size_t key, std::string_view value)
{
	const std::size_t begin = json.find(':', key) + 1;
	json.replace(begin, json.find(',', begin) - begin, value);
}

} // namespace

RandomEdits::RandomEdits(std::uint64_t seed, Universe universe)
    : scenario(make_scenario(seed, universe, 150)), random_(seed), budget_(shapes.at(1 + seed % 3)),
      placed_percent_(random_.pick({0u, 50u, 100u, 100u}))
{
	const Scenario other = make_scenario(seed + (1ull << 32), universe, 150);
	scenario.packets.insert(scenario.packets.end(), other.packets.begin(), other.packets.end());
	scenario.decisions.resize(scenario.packets.size());
	if (seed % 4 == 0)
		scenario = in_both_families(std::move(scenario));
	stored = with_priorities(stored_form(scenario.policy));
	policy = policy::parse(stored, policy::Syntax::json).value();
	const Scenario alike{seed, other.policy}; // by the same embedding
	const std::string spare =
		with_priorities(stored_form(seed % 4 == 0 ? in_both_families(alike).policy : other.policy));
	for (const model::SourceGroup &group : policy::outline_of(spare).source_groups)
		for (const model::Rule &rule : group.rules)
			if (spare_rules_.size() < 40)
				spare_rules_.push_back(policy::stored_rule(spare, group.id, rule.id).value());
	spare_rules_.emplace_back(R"({"id":"","action":"deny","match":{}})");
	spare_rules_.emplace_back(R"({"id":"","action":"allow","match":{"dns_hostname":"^a$"}})");
	spare_rules_.emplace_back(
		R"({"id":"","action":"allow","mode":"enforce","match_dns_binding":"strict","match":{"dns_hostname":"^b$","proto":"tcp"}})");
	compile();
}

std::string RandomEdits::with_priorities(std::string json)
{
	constexpr std::string_view rule = R"({"id":"rule-)";
	for (auto at = json.find(rule); at != std::string::npos; at = json.find(rule, at + 1))
		if (random_.chance(placed_percent_))
			replace_value(json, json.find(R"("priority")", at), "null");
	return json;
}

std::string RandomEdits::rule_named(const std::string &id, const model::SourceGroup &group,
				    const std::string &of)
{
	std::string rule = random_.pick(spare_rules_);
	if (!of.empty() && random_.chance(40)) {
		rule = policy::stored_rule(stored, group.id, of).value();
		replace_value(rule, rule.find(R"("action")"), random_.pick({R"("allow")", R"("deny")"}));
	}
	replace_value(rule, 0, text('"', id, '"'));
	return rule;
}

void RandomEdits::compile()
{
	editor.emplace(policy::compile(policy, scenario.surroundings, budget_).value());
}

std::optional<policy::Editor::Step> RandomEdits::step()
{
	if (policy.source_groups.empty() || !editor)
		return {};
	const model::SourceGroup &group = random_.pick(policy.source_groups);
	const auto any_id = [&] { return group.rules.empty() ? "" : random_.pick(group.rules).id; };
	const std::string old = any_id(), before = any_id();
	const bool is_new = old.empty() || random_.chance(35);
	const std::string id = is_new ? text("new-", added_count_++) : old, rule = rule_named(id, group, old);
	policy::RuleRequest request{.group = group.id, .rule = id, .writer = policy::Writer::client};
	if (is_new || random_.chance(60))
		request.text = rule;
	if (request.text && !before.empty() && random_.chance(50))
		request.before = before;
	const policy::RuleEdit edit =
		policy::edit_of(to_json(policy::accept_edit(policy, request).value().edit)).value();
	last = edit.places;
	stored = policy::edited(stored, std::span(&edit, 1)).value();
	const policy::RuleChange change = policy::read_change(policy, edit).value();
	const auto step = editor->after(policy, change, budget_);
	policy::apply(policy, change);
	if (!step) {
		compile();
		return {};
	}
	editor = step->editor;
	return *step;
}

} // namespace neuwerk::properties
