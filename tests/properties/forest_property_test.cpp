// Checks that forests of thousands of overlapping rules decide as the list does, and that analysing a forest
// gives the same results as analysing the diagram of the same policy.
#include "abi/forest.h"
#include "abi/verdict.h"
#include "base/text.h"
#include "properties/filters.h"
#include "properties/generate.h"
#include "properties/shapes.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>
#include <set>

using namespace neuwerk;
using properties::FilterPolicy;
using properties::Random;

namespace {

policy::CompiledPolicy compiled_as(const model::Policy &policy, const policy::Surroundings &surroundings,
				   policy::Budget budget)
{
	auto compiled = policy::compile(policy, surroundings, budget);
	REQUIRE_MESSAGE(compiled, (compiled ? "" : compiled.error().what));
	return *compiled;
}

nw_forest head_of(const policy::CompiledPolicy &compiled)
{
	nw_forest head{};
	REQUIRE(compiled.root() == NW_REF_FOREST);
	std::memcpy(&head, compiled.nodes().data(), sizeof head);
	return head;
}

std::set<std::string> unreached_paths(const model::Policy &policy, const policy::CompiledPolicy &compiled)
{
	std::set<std::string> paths;
	for (const policy::Warning &warning : policy::unreached(policy, compiled))
		paths.insert(warning.path);
	return paths;
}

bool passes(const policy::CompiledPolicy &compiled, const model::Packet &packet)
{
	return policy::walk(compiled, packet).verdict == NW_VERDICT_forwarded_in_xdp;
}

void edit(model::Policy &policy, Random &random)
{
	if (policy.source_groups.empty())
		return;
	auto &rules = policy.source_groups[random.below(policy.source_groups.size())].rules;
	if (rules.empty())
		return;
	const auto rule = rules.begin() + random.below(rules.size());
	if (random.chance(30))
		rules.erase(rule);
	else if (random.chance(50))
		rule->priority = random.pick({0u, 1'000'000u});
	else
		rule->action =
			rule->action == model::Action::allow ? model::Action::deny : model::Action::allow;
}

} // namespace

TEST_CASE("a forest decides as its list of filters does")
{
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 8; seed++) {
		CAPTURE(seed);
		Random random(seed);
		const bool has_two_trees = seed % 4 == 0;
		const FilterPolicy filters(properties::random_filters(random, has_two_trees ? 500 : 3000));
		const auto compiled =
			compiled_as(filters.policy(), {},
				    {.shape = {.diagram_nodes = 0, .trees = has_two_trees ? 2u : 16u}});
		CHECK((head_of(compiled).pass[NW_PASS_FIRST].rest_least != NW_ORDER_NONE) == has_two_trees);
		CHECK(compiled.nodes().size_bytes() < 300 * filters.size() + (has_two_trees ? 1u << 20 : 0));
		std::size_t wrong = 0;
		for (int i = 0; i < 20'000; i++) {
			const auto packet =
				i % 4 == 0 ? filters.packet_inside(random) : filters.packet_on_edges(random);
			wrong += filters.is_right(packet, policy::walk(compiled, packet)) ? 0 : 1;
		}
		REQUIRE(wrong == 0);
	}
}

TEST_CASE("the shapes of the tests are what they claim to be")
{
	std::size_t with_classes = 0, with_rest = 0, with_audit_rest = 0;
	for (std::uint64_t seed = 1; seed <= 100; seed++) {
		const auto scenario = properties::make_scenario(seed, properties::Universe::any, 100);
		const auto as = [&](std::size_t shape) {
			return compiled_as(scenario.policy, scenario.surroundings,
					   properties::shapes.at(shape));
		};
		REQUIRE(as(0).root() != NW_REF_FOREST);
		if (as(1).root() != NW_REF_FOREST) // the policy tests no field
			continue;
		with_classes += std::ranges::any_of(head_of(as(2)).classes, std::identity()) ? 1 : 0;
		const nw_forest head = head_of(as(3));
		with_rest += head.pass[NW_PASS_FIRST].rest_least != NW_ORDER_NONE ? 1 : 0;
		with_audit_rest += head.pass[NW_PASS_AUDIT].rest != 0 ? 1 : 0;
	}
	MESSAGE(with_classes, " with classes, ", with_rest, " and ", with_audit_rest,
		" with a diagram beside the trees");
	CHECK(std::min({with_classes, with_rest, with_audit_rest}) >= 5);
}

TEST_CASE("a forest has the unreached rules of the diagram")
{
	std::size_t count = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 300; seed++) {
		CAPTURE(seed);
		const auto scenario = properties::make_scenario(seed, properties::Universe::any, 100);
		const auto paths = [&](std::size_t shape) {
			return unreached_paths(scenario.policy,
					       compiled_as(scenario.policy, scenario.surroundings,
							   properties::shapes.at(shape)));
		};
		const auto exact = paths(0), found = paths(1 + seed % 3);
		REQUIRE(std::ranges::includes(exact, found));
		count += found.size();
		CHECK(exact.size() - found.size() <= 1 + exact.size() / 4);
	}
	CHECK(count > 100);
}

TEST_CASE("two forests disagree where their diagrams do")
{
	std::array<std::size_t, 2> counts{}; // of edits without an effect, and with one
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 300; seed++) {
		CAPTURE(seed);
		Random random(seed);
		const auto scenario = properties::make_scenario(seed, properties::Universe::any, 100);
		model::Policy edited = scenario.policy;
		for (std::uint32_t i = random.between(1, 2); i > 0; i--)
			edit(edited, random);
		const auto both = [&](std::size_t shape) {
			return std::array{
				compiled_as(scenario.policy, scenario.surroundings,
					    properties::shapes.at(shape)),
				compiled_as(edited, scenario.surroundings, properties::shapes.at(shape))};
		};
		const auto diagrams = both(0), forests = both(1);
		const auto exact = policy::disagree(diagrams[0], diagrams[1], 1000);
		const auto found =
			policy::disagree(seed % 2 == 0 ? forests[0] : diagrams[0], forests[1], 1000);
		REQUIRE(found.complete == exact.complete);
		REQUIRE(found.examples.empty() == exact.examples.empty());
		for (const auto &example : found.examples)
			REQUIRE(passes(forests[0], example.query) != passes(forests[1], example.query));
		counts.at(found.examples.empty() ? 0 : 1)++;
	}
	CHECK(std::ranges::min(counts) > 30);
}

TEST_CASE("one rule that changes among 10,000 overlapping ones is found, and none where none changes")
{
	Random random(1);
	const FilterPolicy filters(properties::random_filters(random, 10'000));
	model::Policy edited = filters.policy();
	const auto from = compiled_as(edited, {}, {});
	const auto same = policy::disagree(from, from, 10);
	CHECK((same.complete && same.examples.empty()));
	edited.source_groups[0].rules[0].action = model::Action::deny;
	const auto found = policy::disagree(from, compiled_as(edited, {}, {}), 10);
	CHECK(found.complete);
	REQUIRE(found.examples.size() == 1);
	CHECK(from.rule_name(model::Decider::of(found.examples[0].from)) == "f0");
}
