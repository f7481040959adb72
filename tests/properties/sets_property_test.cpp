// A policy with feeds and Kubernetes sources decides like the policy that lists their current content.
//
// The content changes several times, and the policy is compiled again only if a set asks for that.
#include "base/address.h"
#include "base/networks.h"
#include "controller/sets/named/test_tables.h"
#include "properties/generate.h"
#include "properties/oracle.h"
#include "properties/random.h"
#include "properties/shapes.h"
#include "policy/sets/lists/test_lists.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using properties::Random;

namespace {

constexpr std::size_t packet_count = 150, selector_count = 3, round_count = 4;
constexpr Network nowhere{ipv4(0), 32};

model::KubernetesSource selector(std::size_t number)
{
	return {"east", model::KubernetesKind::pods, "shop", {{text("label", number), "yes"}}};
}

struct World : sets::TestTables {
	explicit World(std::uint64_t seed)
	    : random(seed),
	      scenario(properties::make_scenario(seed, properties::Universe::corridor, packet_count)),
	      written(scenario.policy)
	{
		for (model::SourceGroup &group : written.source_groups) {
			if (random.chance(25))
				group.sources.sets = {move_to_feed(group.sources.prefixes)};
			for (std::size_t number = 0; number < selector_count; number++)
				if (random.chance(25))
					group.sources.kubernetes.push_back(selector(number));
			for (model::Rule &rule : group.rules)
				if (!model::has_names(rule.match) && !rule.match.tls && random.chance(60))
					rule.match.sets = Indirect(model::SetReferences{
						{move_to_feed(rule.match.destinations)}});
		}
	}

	std::string move_to_feed(std::vector<Network> &networks)
	{
		if (!written.sets.empty() && random.chance(20))
			return random.pick(written.sets).id;
		const std::string name = text("feed", written.sets.size());
		written.sets.push_back({name, {}, {name}});
		candidates[name] = random.chance(70) ? std::exchange(networks, {}) : networks;
		for (int count = 0; count < 4; count++)
			candidates[name].push_back(Network::around(random.pick(scenario.packets).destination,
								   random.between(20, 32)));
		return name;
	}

	void change_content()
	{
		sets::Lists lists;
		for (const auto &[name, all] : candidates) {
			std::vector<std::string> lines;
			content[name].clear();
			for (const Network &network : all)
				if (random.chance(75))
					lines.push_back(format_network(content[name].emplace_back(network)));
			lists[name] = sets::list_of(lines);
		}
		REQUIRE(feeds.update(lists, 0));
		std::vector<std::string> lines;
		pods.clear();
		for (int count = 0; count < 20; count++) {
			const Address address = random.pick(scenario.packets).source;
			std::string labels = ",";
			for (std::size_t number = 0; number < selector_count; number++)
				if (random.chance(40)) {
					labels += text("label", number, "=yes,");
					pods[selector(number)].push_back(host_network(address));
				}
			lines.push_back(
				sets::ScopeLine{format_address(address), text("pod", count), labels}.line());
		}
		selectors.put({{"shop/east", sets::list_of(lines)}});
	}

	void compile_if_asked()
	{
		const policy::Resolved *active = compiled ? compiled->resolved().get() : nullptr;
		if (compiled && !selectors.sync().value() &&
		    !(active && feeds.enforced()->outdates(*active))) {
			kept_count++;
			return;
		}
		policy::SetBindings bindings = feeds.enforced()->bindings();
		bindings.members = selectors.bind(written).value();
		compiled = policy::compile(written, scenario.surroundings,
					   properties::shape_for(scenario.seed), bindings)
				   .value();
		selectors.activate(compiled->resolved());
		REQUIRE_FALSE(selectors.sync().value());
	}

	[[nodiscard]] model::Policy listed()
	{
		model::Policy plain = written;
		for (model::SourceGroup &group : plain.source_groups) {
			for (const std::string &name : std::exchange(group.sources.sets, {}))
				std::ranges::copy(content[name], std::back_inserter(group.sources.prefixes));
			for (const model::KubernetesSource &each :
			     std::exchange(group.sources.kubernetes, {}))
				std::ranges::copy(pods[each], std::back_inserter(group.sources.prefixes));
			for (model::Rule &rule : group.rules)
				if (const auto used = std::exchange(rule.match.sets, {})) {
					rule.match.destinations.push_back(nowhere);
					std::ranges::copy(content[used->destinations[0]],
							  std::back_inserter(rule.match.destinations));
				}
		}
		return plain;
	}

	Random random;
	properties::Scenario scenario;
	model::Policy written;
	std::map<std::string, std::vector<Network>> candidates, content;
	std::map<model::KubernetesSource, std::vector<Network>> pods;
	std::optional<policy::CompiledPolicy> compiled;
	std::size_t kept_count = 0;
};

std::string words_of(const nw_decision &decision, const model::Policy &policy)
{
	const auto rule_id = [&](std::size_t group, std::size_t rule) {
		return group < policy.source_groups.size() && rule < policy.source_groups[group].rules.size()
			       ? policy.source_groups[group].rules[rule].id
			       : "";
	};
	return text(int{decision.verdict}, ' ', int{decision.flags}, ' ', decision.group, ' ',
		    rule_id(decision.group, decision.rule), ' ', decision.audit_group, ' ',
		    rule_id(decision.audit_group, decision.audit_rule));
}

} // namespace

TEST_CASE("sets decide as their content does, in every shape of the tables")
{
	std::size_t kept_count = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 120; seed++) {
		CAPTURE(seed);
		World world(seed);
		for (std::size_t round = 0; round < round_count; round++) {
			world.change_content();
			world.compile_if_asked();
			const model::Policy plain = world.listed();
			const properties::Oracle oracle(plain, world.scenario.surroundings);
			for (const model::Packet &packet : world.scenario.packets) {
				INFO(format_address(packet.source), " to ",
				     format_address(packet.destination), " in round ", round);
				REQUIRE(words_of(policy::walk(*world.compiled, packet),
						 world.compiled->effective(world.written)) ==
					words_of(oracle.judge(packet), plain));
			}
		}
		kept_count += world.kept_count;
	}
	CHECK(kept_count > 40);
}
