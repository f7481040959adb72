// The real XDP program and the compiled policy in user space decide every packet as the oracle does: random
// policies, packets from their boundaries.
//
// A failure prints the seed of its scenario; NW_SEED=<that seed> starts with it.
#include "private_corridor.h"

#include "dataplane/publish/frame.h"
#include "policy/policy.h"
#include "properties/edits.h"
#include "properties/embedding.h"
#include "properties/filters.h"
#include "properties/generate.h"
#include "properties/oracle.h"
#include "properties/shapes.h"

#include <doctest/doctest.h>

#include <cstring>

namespace {

using namespace neuwerk;

constexpr std::uint64_t policy_count = 1000; // without a dead rule; others come on top
constexpr std::size_t packet_count = 1000;

// What a first packet with this decision ends as.
nw_verdict verdict_of(const nw_decision &decision)
{
	return decision.verdict == NW_VERDICT_forwarded_in_xdp ? NW_VERDICT_handed_to_poller
							       : static_cast<nw_verdict>(decision.verdict);
}

bool is_same(const nw_decision &a, const nw_decision &b)
{
	return std::memcmp(&a, &b, sizeof(a)) == 0;
}

// A policy without a source of IPv6 is not even asked about one.
bool agrees(const dataplane::Explanation &explained, const nw_decision &truth)
{
	return explained.verdict == verdict_of(truth) &&
	       (is_same(explained.decision, truth) || truth.verdict == NW_VERDICT_dropped_external_source);
}

} // namespace

TEST_CASE("XDP decides every packet as the oracle and the compiled policy do")
{
	auto made = xdp_test::PrivateCorridor::make({.flow_lines = 1024});
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	auto &corridor = made->corridor();
	const std::uint64_t first = properties::seed_of_the_run();
	std::size_t allowed = 0, denied = 0;
	std::uint32_t generation = 0;
	std::uint64_t complete = 0;
	for (std::uint64_t seed = first; complete < policy_count; seed++) {
		CAPTURE(seed);
		const auto scenario =
			properties::make_scenario(seed, properties::Universe::corridor, packet_count);
		const auto compiled =
			policy::compile(scenario.policy, scenario.surroundings, properties::shape_for(seed));
		REQUIRE(compiled);
		REQUIRE(corridor.publish(*compiled, ++generation));
		complete += !scenario.keeps_dead_rules;
		for (std::size_t i = 0; i < scenario.packets.size(); i++) {
			const model::Packet &packet = scenario.packets[i];
			const nw_decision &truth = scenario.decisions[i];
			CAPTURE(i);
			REQUIRE(is_same(policy::walk(*compiled, packet), truth));
			const auto explained = corridor.explain(packet);
			REQUIRE(explained);
			const bool is_right = explained->decided && explained->generation == generation &&
					      explained->verdict == verdict_of(truth) &&
					      is_same(explained->decision, truth);
			CAPTURE(static_cast<int>(explained->verdict));
			REQUIRE(is_right);
			(truth.verdict == NW_VERDICT_forwarded_in_xdp ? allowed : denied)++;
		}
	}
	MESSAGE(generation, " policies, ", complete, " without a dead rule: ", allowed, " packets allowed, ",
		denied, " denied, 0 mismatches");
}

TEST_CASE("XDP decides as a list of 20,000 overlapping filters does")
{
	auto made = xdp_test::PrivateCorridor::make({.flow_lines = 1024});
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	properties::Random random(properties::seed_of_the_run());
	const properties::FilterPolicy filters(properties::random_filters(random, 20'000));
	REQUIRE(made->corridor().publish(policy::compile(filters.policy(), {}, {}).value(), 1));
	std::size_t decided = 0, wrong = 0;
	for (int i = 0; i < 100'000; i++) {
		const model::Packet packet = filters.packet_on_edges(random);
		const dataplane::Explanation explained = made->corridor().explain(packet).value();
		decided += explained.decided; // martians end before policy
		wrong += explained.decided && !filters.is_right(packet, explained.decision);
	}
	CHECK(decided > 40'000);
	CHECK(wrong == 0);
}

TEST_CASE("XDP decides as the oracle does after edits of single rules")
{
	auto made = xdp_test::PrivateCorridor::make({.flow_lines = 1024}, true);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	std::uint32_t generation = 0;
	for (std::uint64_t seed = properties::seed_of_the_run(); generation < 400; seed++) {
		CAPTURE(seed);
		properties::RandomEdits edits(seed, properties::Universe::corridor);
		for (int i = 0; i < 10; i++) {
			const auto step = edits.step();
			if (!step)
				continue;
			REQUIRE(made->corridor().publish(step->editor.compiled(), ++generation));
			const properties::Oracle oracle(edits.policy, edits.scenario.surroundings);
			std::size_t wrong = 0;
			for (const model::Packet &packet : edits.scenario.packets)
				wrong += !agrees(made->corridor().explain(packet).value(),
						 oracle.judge(packet));
			REQUIRE(wrong == 0);
		}
	}
}

TEST_CASE("XDP decides packets of both families as the oracle does")
{
	auto made = xdp_test::PrivateCorridor::make({.flow_lines = 1024}, true);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	std::uint32_t generation = 0;
	for (std::uint64_t seed = properties::seed_of_the_run(); generation < 200; seed++) {
		CAPTURE(seed);
		const auto scenario =
			in_both_families(make_scenario(seed, properties::Universe::corridor, packet_count));
		const auto compiled =
			policy::compile(scenario.policy, scenario.surroundings, properties::shape_for(seed));
		REQUIRE(made->corridor().publish(compiled.value(), ++generation));
		std::size_t wrong = 0;
		for (std::size_t i = 0; i < scenario.packets.size(); i++)
			wrong += !agrees(made->corridor().explain(scenario.packets[i]).value(),
					 scenario.decisions[i]);
		REQUIRE(wrong == 0);
	}
}
