// Tests the decisions and the comparison of dual-stack policies.
#include "abi/verdict.h"
#include "policy/grant_sets.h"
#include "policy/transfer.h"
#include "properties/embedding.h"
#include "properties/filters.h"
#include "properties/shapes.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>

using namespace neuwerk;
using properties::Scenario;

namespace {

policy::CompiledPolicy compiled_of(const Scenario &scenario)
{
	return policy::compile(scenario.policy, scenario.surroundings, properties::shape_for(scenario.seed))
		.value();
}

// With every name granted, or with none.
bool passes(const policy::CompiledPolicy &compiled, const model::Packet &packet, bool is_granted)
{
	return policy::walk(compiled, packet, [&](auto, auto) { return is_granted; }).verdict ==
	       NW_VERDICT_forwarded_in_xdp;
}

} // namespace

TEST_CASE("a policy of both families decides every packet as the oracle does, on another node too")
{
	std::array<std::size_t, 2> of_ipv6{}; // denied, allowed
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 200; seed++) {
		CAPTURE(seed);
		const Scenario scenario =
			in_both_families(make_scenario(seed, properties::Universe::any, 400));
		const auto compiled = policy::import_tables(scenario.policy,
							    policy::export_tables(compiled_of(scenario)), {})
					      .value();
		std::size_t wrong = 0;
		for (std::size_t i = 0; i < scenario.packets.size(); i++) {
			const nw_decision decision = policy::walk(compiled, scenario.packets[i]);
			wrong += std::memcmp(&decision, &scenario.decisions[i], sizeof decision) != 0 ? 1 : 0;
			of_ipv6.at(decision.verdict == NW_VERDICT_forwarded_in_xdp ? 1 : 0) +=
				scenario.packets[i].source.is_ipv4() ? 0 : 1;
		}
		REQUIRE(wrong == 0);
	}
	CHECK(std::ranges::min(of_ipv6) > 10'000);
}

TEST_CASE("thousands of overlapping filters decide alike at every offset in an IPv6 address")
{
	properties::Random random(properties::seed_of_the_run());
	const properties::FilterPolicy filters(properties::random_filters(random, 3000));
	for (const properties::Embedding embedding : {properties::Embedding{48}, {96}}) {
		const auto compiled = policy::compile(embedding.of(filters.policy()), {}, {}).value();
		CHECK(compiled.nodes().size_bytes() < 400 * filters.size());
		std::size_t wrong = 0;
		for (int i = 0; i < 20'000; i++) {
			const model::Packet packet = filters.packet_on_edges(random);
			wrong +=
				filters.is_right(packet, policy::walk(compiled, embedding.of(packet, random)))
					? 0
					: 1;
		}
		CHECK(wrong == 0);
	}
}

TEST_CASE("two policies with other ranges of IPv6, or one without any, disagree by packets that exist")
{
	std::array<std::size_t, 2> counts{}; // of changes without an effect, and with one
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 150; seed++) {
		CAPTURE(seed);
		const Scenario plain = make_scenario(seed, properties::Universe::any, 200),
			       both = in_both_families(plain);
		Scenario other = seed % 3 == 0 ? plain : both;
		for (model::SourceGroup &group : other.policy.source_groups)
			if (seed % 3 != 0 && !group.rules.empty() &&
			    group.rules.back().match.destinations.size() > 1)
				group.rules.back().match.destinations.pop_back();
		const auto from = compiled_of(both), to = compiled_of(other);
		const auto differ = [&](const model::Packet &packet) {
			return passes(from, packet, false) != passes(to, packet, false) ||
			       passes(from, packet, true) != passes(to, packet, true);
		};
		const auto found =
			seed % 2 == 0 ? policy::disagree(from, to, 50) : policy::disagree(to, from, 50);
		REQUIRE(std::ranges::all_of(found.examples, differ, &policy::Disagreement::Example::query));
		if (found.examples.empty())
			REQUIRE((found.complete && std::ranges::none_of(both.packets, differ)));
		counts.at(found.examples.empty() ? 0 : 1)++;
	}
	CHECK(std::ranges::min(counts) > 20);
}
