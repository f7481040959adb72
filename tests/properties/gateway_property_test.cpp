// Compares what a policy writes into a bank and into nw_gateway_policy with the oracle.
#include "abi/gateway.h"
#include "abi/verdict.h"
#include "policy/model/abi_address.h"
#include "path/address_set.h"
#include "path/question.h"
#include "properties/edits.h"
#include "properties/embedding.h"
#include "properties/oracle.h"
#include "properties/random_policy.h"
#include "properties/shapes.h"

#include <doctest/doctest.h>

#include <cstring>

using namespace neuwerk;

namespace {

struct InboundQuestion : nw_question {
	std::span<const nw_policy_node> nodes;
};

const nw_policy_node *nw_table_node(const nw_question *question, __u32 index)
{
	const auto &nodes = static_cast<const InboundQuestion *>(question)->nodes;
	return index < nodes.size() ? &nodes[index] : nullptr;
}

// The inbound diagram needs none of these four.
constexpr auto nw_table_decision = [](auto...) -> const nw_decision * { return nullptr; };
constexpr auto nw_table_membership = [](auto...) -> const nw_set_membership * { return nullptr; };
constexpr auto nw_table_grants = [](auto...) { return 0u; };
constexpr auto nw_table_inspection = nw_table_grants;

} // namespace

#define NW_ENV_GLOBAL [[maybe_unused]] static
#include "classify.h"
#include "inbound.h"

namespace {

// The smallest bank that holds a policy. Like the gateway element, it starts with old content.
struct Published {
	explicit Published(const policy::CompiledPolicy &compiled)
	    : bank(std::max<std::size_t>(compiled.node_count(), 1))
	{
		std::memset(bank.data(), 0xff, bank.size() * sizeof(nw_policy_node));
		std::memset(&gateway, 0xff, sizeof gateway);
		compiled.write_nodes(bank);
		compiled.write_gateway(gateway);
	}

	[[nodiscard]] bool rejects(std::uint32_t decision) const
	{
		if (!(gateway.flags & NW_GATEWAY_REJECTS))
			return false;
		const auto node = std::bit_cast<nw_node_words>(
			bank.at(gateway.reject_node + decision / NW_REJECT_BITS_PER_NODE));
		return node.word[decision / 64 % NW_NODE_WORDS] >> decision % 64 & 1;
	}

	[[nodiscard]] std::uint32_t inbound_rule(const model::Packet &packet, bool is_to_node) const
	{
		nw_tuple tuple{};
		tuple.source = model::to_abi(packet.source);
		tuple.destination = model::to_abi(packet.destination);
		tuple.protocol = packet.protocol;
		tuple.destination_port_be = NW_BE16(packet.destination_port);
		InboundQuestion question{{}, std::span(bank).subspan(gateway.inbound_node)};
		nw_decide_fields(&tuple, packet.icmp_type, packet.icmp_code, question.value);
		question.value[NW_FIELD_SOURCE_PORT] = is_to_node ? NW_INBOUND_FORWARDED : NW_INBOUND_ROUTED;
		return nw_search_inbound(&question, &gateway, &tuple.source, &tuple.destination) - 1;
	}

	std::vector<nw_policy_node> bank;
	nw_gateway_policy gateway{};
};

struct Seen {
	std::size_t rejected = 0, internal = 0, tunnels = 0;
};

void check_outbound(const model::Policy &written, const properties::Scenario &scenario,
		    const policy::CompiledPolicy &compiled, Seen &seen)
{
	const properties::Oracle oracle(written, scenario.surroundings);
	const Published published(compiled);
	for (const model::Packet &packet : scenario.packets) {
		const nw_decision wanted = oracle.judge(packet), found = policy::walk(compiled, packet);
		REQUIRE(std::memcmp(&wanted, &found, sizeof found) == 0);
		if (wanted.group == NW_NO_GROUP && wanted.flags == 0)
			continue;
		const auto ruling =
			classify(compiled.classifier(), values_of(compiled.classifier(), packet), {});
		REQUIRE(published.rejects(ruling.decision) == oracle.rejects(wanted));
		seen.rejected += oracle.rejects(wanted);
		seen.internal += wanted.rule != NW_NO_RULE &&
				 written.source_groups[wanted.group].rules[wanted.rule].match.is_internal;
		seen.tunnels +=
			nw_is_tunnel(packet.protocol) && wanted.verdict == NW_VERDICT_forwarded_in_xdp;
	}
}

constexpr properties::Embedding embedding{48};

model::InboundRule random_inbound(properties::Random &random, bool has_ipv6)
{
	model::InboundRule rule{.id = "rule", .protocols = {random.pick<std::uint8_t>({6, 17})}};
	if (random.chance(50))
		rule.target = Endpoint{properties::random_source(random)};
	else
		rule.protocols.push_back(random.pick<std::uint8_t>({1, 6, 58}));
	const auto around = [&](const Address &address, bool may_be_ipv6) {
		const Network network =
			Network::around(address, random.pick<std::uint8_t>({0, 8, 24, 26, 32}));
		return may_be_ipv6 && random.chance(50) ? embedding.of(network) : network;
	};
	for (std::uint32_t i = random.between(1, 4); i > 0; i--) {
		rule.sources.push_back(around(properties::random_destination(random), has_ipv6));
		if (!rule.target || random.chance(30))
			rule.destinations.push_back(
				around(properties::random_source(random), has_ipv6 && !rule.target));
		const std::uint16_t a = properties::random_port(random), b = properties::random_port(random);
		rule.ports.push_back({std::min(a, b), std::max(a, b)});
	}
	return rule;
}

} // namespace

TEST_CASE("internal rules, tunnels and rejects decide as the oracle does, in diagrams and forests")
{
	Seen seen;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 200; seed++) {
		CAPTURE(seed);
		properties::Random random(seed);
		auto scenario = properties::make_scenario(seed, properties::Universe::any, 300);
		scenario.surroundings.internal.push_back({ipv4(0xc6336400), 25});
		for (model::SourceGroup &group : scenario.policy.source_groups)
			for (model::Rule &rule : group.rules) {
				rule.match.is_internal = !has_names(rule.match) && random.chance(40);
				if (random.chance(15))
					rule.match.protocol = random.pick<std::uint8_t>({47, 50});
			}
		for (model::Packet &packet : scenario.packets)
			if (random.chance(30))
				packet.protocol = random.pick<std::uint8_t>({47, 50});
		if (random.chance(30))
			scenario = properties::in_both_families(scenario);
		check_outbound(
			scenario.policy, scenario,
			policy::compile(scenario.policy, scenario.surroundings, properties::shape_for(seed))
				.value(),
			seen);
	}
	CHECK(seen.rejected > 500);
	CHECK(seen.internal > 200);
	CHECK(seen.tunnels > 20);
}

TEST_CASE("the reject bitmap follows edits of single rules")
{
	Seen seen;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 40; seed++) {
		CAPTURE(seed);
		properties::RandomEdits edits(seed, properties::Universe::any);
		for (int i = 0; i < 12; i++)
			if (const auto step = edits.step())
				check_outbound(edits.policy, edits.scenario, step->editor.compiled(), seen);
	}
	CHECK(seen.rejected > 500);
}

TEST_CASE("the packet path finds the inbound rule that the oracle finds")
{
	std::size_t ipv4_count = 0, ipv6_count = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + 200; seed++) {
		CAPTURE(seed);
		properties::Random random(seed);
		model::Policy written = properties::random_policy(random, properties::Universe::any);
		for (std::uint32_t i = random.between(1, 30); i > 0; i--)
			written.inbound.push_back(random_inbound(random, seed % 3 != 0));
		const policy::Surroundings none;
		const auto compiled = policy::compile(written, none, properties::shape_for(seed)).value();
		const Published published(compiled);
		const properties::Oracle oracle(written, none);
		for (int i = 0; i < 300; i++) {
			model::Packet packet{
				properties::random_destination(random), properties::random_source(random),
				random.pick<std::uint8_t>({1, 6, 17}), 1, properties::random_port(random)};
			if (random.chance(40))
				packet = embedding.of(packet, random);
			const bool is_to_node = random.chance(50);
			const std::uint32_t wanted = oracle.inbound_rule(packet, is_to_node);
			REQUIRE(published.inbound_rule(packet, is_to_node) == wanted);
			REQUIRE(policy::walk_inbound(compiled, packet, is_to_node).rule == wanted);
			(packet.source.is_ipv4() ? ipv4_count : ipv6_count) += wanted != NW_NO_RULE;
		}
	}
	CHECK(ipv4_count > 2000);
	CHECK(ipv6_count > 200);
}
