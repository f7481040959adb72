// Checks that XDP and the compiled policy agree with the oracle, for random policies with hostname rules and
// random grants for each destination.
#include "private_corridor.h"

#include "features/dns/proxy/grant_table.h"
#include "path/grant.h"
#include "policy/model/rule_traits.h"
#include "policy/grant_sets.h"
#include "properties/generate.h"
#include "properties/shapes.h"
#include "properties/oracle.h"
#include "properties/random.h"

#include <doctest/doctest.h>

#include <cstring>
#include <set>

namespace {

using namespace neuwerk;

void give_names(model::Policy &policy, properties::Random &random)
{
	for (model::SourceGroup &group : policy.source_groups)
		for (model::Rule &rule : group.rules)
			if (rule.match.dns_hostname || random.chance(50)) {
				rule.match.dns_hostname = "name";
				rule.strict_dns_binding = random.chance(80);
			}
}

// By address, group and rule, as the oracle asks.
using Granted = std::set<std::tuple<Address, std::size_t, std::uint32_t>>;

Granted grant_some(const properties::Scenario &scenario, properties::Random &random, names::GrantTable &table,
		   std::set<__u64> &words)
{
	Granted granted;
	for (const model::Packet &packet : scenario.packets)
		for (std::size_t group = 0; group < scenario.policy.source_groups.size(); group++) {
			const model::SourceGroup &owner = scenario.policy.source_groups[group];
			const auto rules = policy::strict_rules_of(owner);
			const std::uint32_t pick = random.below(static_cast<std::uint32_t>(rules.size()) + 1);
			const bool is_loose = pick == rules.size();
			const __u64 word = nw_grant_word(
				packet.destination.to_ipv4(), static_cast<__u16>(group),
				static_cast<__u16>(is_loose ? std::uint32_t{NW_GRANT_SET_LOOSE} : pick + 1));
			// The DNS proxy gives no address to a rule that only reports.
			const bool is_filled =
				is_loose || !model::only_reports(owner, owner.rules[rules[pick]]);
			if (!random.chance(40) || !is_filled || !words.insert(word).second)
				continue;
			REQUIRE(table.add(word));
			granted.emplace(packet.destination, group, is_loose ? NW_GRANT_RULE : rules[pick]);
		}
	return granted;
}

} // namespace

TEST_CASE("XDP finds the first decision that a grant opens")
{
	auto made = xdp_test::PrivateCorridor::make({.flow_lines = 1024});
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	auto &corridor = made->corridor();
	const dataplane::SharedMemory memory = corridor.shared_memory();
	std::size_t strict_count = 0, loose_count = 0;
	for (std::uint32_t generation = 1; generation <= 400; generation++) {
		const std::uint64_t seed = properties::seed_of_the_run() + generation;
		CAPTURE(seed);
		properties::Random random(seed);
		auto scenario = properties::make_scenario(seed, properties::Universe::corridor, 500);
		give_names(scenario.policy, random);
		const auto compiled =
			policy::compile(scenario.policy, scenario.surroundings, properties::shape_for(seed))
				.value();
		const auto diagram =
			policy::compile(scenario.policy, scenario.surroundings, properties::shapes[0])
				.value();
		names::GrantTable table(
			memory.grants.subspan((generation & 1) * std::size_t{NW_GRANT_SLOTS}, NW_GRANT_SLOTS),
			memory.hash_seed);
		std::set<__u64> words;
		const Granted granted = grant_some(scenario, random, table, words);
		REQUIRE(corridor.publish(compiled, generation));
		const properties::Oracle oracle(scenario.policy, scenario.surroundings);
		for (const model::Packet &packet : scenario.packets) {
			const nw_decision truth =
				oracle.judge(packet, [&](std::size_t group, std::uint32_t rule) {
					return granted.contains({packet.destination, group, rule});
				});
			const auto is_granted = [&](std::uint16_t group, std::uint16_t set) {
				return words.contains(
					nw_grant_word(packet.destination.to_ipv4(), group, set));
			};
			const nw_decision walked = policy::walk(compiled, packet, is_granted);
			const nw_decision judged = corridor.explain(packet).value().decision;
			REQUIRE(std::memcmp(&judged, &walked, sizeof judged) == 0);
			const nw_decision by_diagram = policy::walk(diagram, packet, is_granted);
			REQUIRE(std::memcmp(&judged, &by_diagram, sizeof judged) == 0);
			REQUIRE(std::tie(judged.verdict, judged.group, judged.rule) ==
				std::tie(truth.verdict, truth.group, truth.rule));
			(judged.grant_set == NW_GRANT_SET_LOOSE ? loose_count : strict_count) +=
				judged.grant_set != 0;
		}
	}
	MESSAGE(strict_count, " packets by a strict rule, ", loose_count, " by a loose set");
	CHECK(std::min(strict_count, loose_count) > 1000);
}
