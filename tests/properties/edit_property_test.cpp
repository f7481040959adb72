// After any number of edits, the changed tables decide as the oracle does over the changed text.
#include "abi/forest.h"
#include "policy/grant_sets.h"
#include "properties/edits.h"
#include "properties/filters.h"
#include "properties/oracle.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>

using namespace neuwerk;

namespace {

// With every name granted, or with none.
bool agrees(const properties::RandomEdits &edits, const model::Policy &truth,
	    const policy::CompiledPolicy &tables, bool is_granted)
{
	const properties::Oracle oracle(truth, edits.scenario.surroundings);
	return std::ranges::all_of(edits.scenario.packets, [&](const model::Packet &packet) {
		const auto grants = [&](auto, auto) { return is_granted; };
		const nw_decision wanted = oracle.judge(packet, grants);
		nw_decision found = policy::walk(tables, packet, grants);
		found.grant_set = wanted.grant_set;
		return std::memcmp(&wanted, &found, sizeof found) == 0;
	});
}

void check_names(const model::Policy &truth, const policy::CompiledPolicy &tables)
{
	std::size_t wrong = 0;
	for (std::size_t group = 0; group < truth.source_groups.size(); group++) {
		const auto &rules = truth.source_groups[group].rules;
		for (std::uint32_t rule = 0; rule <= rules.size(); rule++)
			wrong += tables.rule_name({model::group_number_at(group), rule}) !=
				 (rule < rules.size() ? rules[rule].id : "");
	}
	REQUIRE(wrong == 0);
}

void check_unreached(const properties::RandomEdits &edits, const model::Policy &truth)
{
	const auto exact =
		policy::compile(truth, edits.scenario.surroundings, {.shape = {.diagram_nodes = 1u << 17}})
			.value();
	const std::string path =
		policy::unreached_warning(edits.last.group, edits.last.to.value_or(0), "").path;
	REQUIRE(std::ranges::count(policy::unreached(truth, exact), path, &policy::Warning::path) == 1);
}

} // namespace

TEST_CASE("edited tables decide as the edited document does")
{
	std::size_t quick = 0, unreached = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 150; seed++) {
		CAPTURE(seed);
		properties::RandomEdits edits(seed, properties::Universe::any);
		for (int i = 0; i < 12; i++) {
			CAPTURE(i);
			const auto step = edits.step();
			const model::Policy truth = policy::parse(edits.stored, policy::Syntax::json).value();
			REQUIRE(truth == edits.policy);
			if (!step)
				continue;
			quick++;
			REQUIRE(agrees(edits, truth, step->editor.compiled(), false));
			REQUIRE(agrees(edits, truth, step->editor.compiled(), true));
			check_names(truth, step->editor.compiled().names_alone());
			if (step->is_unreached && unreached++ < 100)
				check_unreached(edits, truth);
		}
	}
	MESSAGE(quick, " edits without a compilation, ", unreached, " of a rule that nothing reaches");
	CHECK(quick > 600);
	CHECK(unreached > 30);
}

TEST_CASE("what a deleted rule hid among thousands decides again")
{
	properties::Random random(properties::seed_of_the_run());
	const properties::FilterPolicy filters(properties::random_filters(random, 2000));
	model::Policy policy = filters.policy();
	const policy::Budget budget{.shape = {.diagram_nodes = 0}};
	policy::Editor editor(policy::compile(policy, {}, budget).value());
	std::size_t quick = 0, wrong = 0, changed = 0;
	for (int round = 0; round < 4; round++) {
		const policy::CompiledPolicy before = editor.compiled();
		for (int i = 0; i < 50; i++) {
			const std::uint32_t group = random.below(policy.source_groups.size());
			if (policy.source_groups[group].rules.empty())
				continue;
			const policy::RuleChange removal{
				{group, random.below(policy.source_groups[group].rules.size()), {}}, {}};
			const auto step = editor.after(policy, removal, budget);
			policy::apply(policy, removal);
			quick += step ? 1 : 0;
			editor = step ? step->editor
				      : policy::Editor(policy::compile(policy, {}, budget).value());
		}
		const policy::CompiledPolicy recompiled = policy::compile(policy, {}, budget).value();
		for (int i = 0; i < 20'000; i++) {
			const model::Packet packet = filters.packet_on_edges(random);
			const auto name_in = [&](const policy::CompiledPolicy &tables) {
				return tables.rule_name(model::Decider::of(policy::walk(tables, packet)));
			};
			wrong += name_in(editor.compiled()) != name_in(recompiled) ? 1 : 0;
			changed += name_in(before) != name_in(recompiled) ? 1 : 0;
		}
	}
	CHECK(wrong == 0);
	CHECK(changed > 500);
	CHECK(quick > 150);
}
