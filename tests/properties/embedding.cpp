// Writes addresses byte by byte, independently of the compiler's range code.
#include "properties/embedding.h"

#include "abi/families.h"
#include "properties/oracle.h"

namespace neuwerk::properties {

namespace {

constexpr std::uint8_t icmp = 1, icmpv6 = 58;

Address embedded(const Address &address, unsigned offset_bits, std::uint8_t rest)
{
	Address::Bytes bytes{0x20, 0x01, 0x0d, 0xb8};
	for (unsigned from = 12, to = offset_bits / 8; to < bytes.size(); from++, to++)
		bytes.at(to) = from < bytes.size() ? address.bytes().at(from) : rest;
	return Address(bytes);
}

std::uint8_t type_in_icmpv6(std::uint8_t type)
{
	return type == 8 ? 128 : type;
}

void mix(std::vector<Network> &prefixes, Embedding embedding, Random &random)
{
	std::vector<Network> mixed;
	for (const Network &prefix : prefixes) {
		const std::uint32_t choice = random.below(5);
		if (choice != 0)
			mixed.push_back(prefix);
		if (choice != 1)
			mixed.push_back(embedding.of(prefix));
	}
	prefixes = std::move(mixed);
}

} // namespace

Network Embedding::of(const Network &prefix) const
{
	if (prefix.length == 0)
		return {Address(Address::Bytes{}), 0};
	return {embedded(prefix.address, offset_bits, 0),
		static_cast<std::uint8_t>(offset_bits + prefix.length)};
}

model::Policy Embedding::of(model::Policy policy) const
{
	for (model::SourceGroup &group : policy.source_groups) {
		for (Network &prefix : group.sources.prefixes)
			prefix = of(prefix);
		for (model::Rule &rule : group.rules) {
			for (Network &prefix : rule.match.destinations)
				prefix = of(prefix);
			if (rule.match.protocol == icmp)
				rule.match.protocol = icmpv6;
		}
	}
	return policy;
}

model::Packet Embedding::of(model::Packet packet, Random &random) const
{
	for (Address *address : {&packet.source, &packet.destination})
		*address = embedded(*address, offset_bits,
				    static_cast<std::uint8_t>(random.pick({0u, 255u, random.below(256)})));
	if (packet.protocol == icmp) {
		packet.protocol = icmpv6;
		packet.icmp_type = type_in_icmpv6(packet.icmp_type);
	}
	return packet;
}

Scenario in_both_families(Scenario scenario)
{
	Random random(~scenario.seed);
	const Embedding embedding{random.pick({16u, 32u, 40u, 48u, 64u, 96u})};
	mix(scenario.surroundings.internal, embedding, random);
	for (model::SourceGroup &group : scenario.policy.source_groups) {
		mix(group.sources.prefixes, embedding, random);
		for (model::Rule &rule : group.rules) {
			mix(rule.match.destinations, embedding, random);
			if (rule.match.protocol != icmp || random.chance(50))
				continue;
			rule.match.protocol = icmpv6;
			for (std::uint8_t &type : rule.match.icmp_types)
				type = type_in_icmpv6(type);
		}
	}
	const Oracle oracle(scenario.policy, scenario.surroundings);
	for (std::size_t i = 0; i < scenario.packets.size(); i++) {
		model::Packet &packet = scenario.packets[i];
		if (random.chance(50) || std::max(packet.source, packet.destination) >= ipv4(NW_IPV6_FIRST))
			packet = embedding.of(packet, random);
		scenario.decisions[i] = oracle.judge(packet);
	}
	return scenario;
}

} // namespace neuwerk::properties
