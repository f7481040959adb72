// Writes nw_gateway_policy and its nodes. In a bank, the inbound diagram and then the reject bitmap follow
// the main classifier.
#include "policy/compile.h"

#include "abi/forest.h"
#include "base/text.h"
#include "policy/model/abi_address.h"
#include "policy/grant_sets.h"

#include <bit>
#include <cstring>

namespace neuwerk::policy {

namespace {

nw_network abi_network(const Network &network)
{
	Address::Bytes ones;
	ones.fill(0xff);
	const auto length = static_cast<std::uint8_t>(128 - network.address.bit_count() + network.length);
	return {model::to_abi(network.address),
		model::to_abi(Network::around(Address(ones), length).address)};
}

nw_policy_node reject_bits(const CompiledPolicy &policy, std::span<const nw_decision> decisions)
{
	std::array<std::uint64_t, NW_NODE_WORDS> words{};
	for (std::size_t i = 0; i < decisions.size() && i < NW_REJECT_BITS_PER_NODE; i++)
		if (policy.rejects(decisions[i]) ||
		    std::ranges::binary_search(policy.tables().gateway->asymmetric,
					       model::Decider::of(decisions[i])))
			words[i / 64] |= std::uint64_t{1} << i % 64;
	return std::bit_cast<nw_policy_node>(words);
}

std::size_t reject_bit_count(const CompiledPolicy &policy)
{
	return policy.tables().has_rejects || !policy.tables().gateway->asymmetric.empty()
		       ? policy.decisions().size()
		       : 0;
}

std::vector<model::Decider> asymmetric_rules(const model::Policy &policy)
{
	std::vector<model::Decider> found;
	for (std::size_t g = 0; g < policy.source_groups.size(); g++)
		for (std::uint32_t r = 0; r < policy.source_groups[g].rules.size(); r++)
			if (const model::Rule &rule = policy.source_groups[g].rules[r];
			    rule.match.is_asymmetric && rule.action == model::Action::allow)
				found.push_back({model::group_number_at(g), r});
	return found;
}

} // namespace

Result<std::shared_ptr<const Gateway>> gateway_of(const model::Policy &policy,
						  const Surroundings &surroundings, Budget budget)
{
	auto inbound = policy.inbound.empty() ? Classifier() : compile_inbound(policy.inbound, budget);
	auto ranges = nat_ranges_of(policy, surroundings.nat_groups);
	if (!inbound || !ranges)
		return std::unexpected(inbound ? ranges.error() : inbound.error());
	Gateway gateway{.inbound = std::move(*inbound),
			.internal = surroundings.internal,
			.nat_groups = surroundings.nat_groups,
			.nat_ranges = std::move(*ranges),
			.has_tunnels = has_rule(policy, model::names_tunnel),
			.has_internal_rules = has_rule(policy, model::is_internal),
			.asymmetric = asymmetric_rules(policy),
			.private_domains = surroundings.resolvers.private_domains};
	if (gateway.has_internal_rules && gateway.internal.size() > NW_INTERNAL_NETWORK_LIMIT)
		return fail(ErrorKind::resource_exhausted,
			    text("match.internal: this node has ", gateway.internal.size(),
				 " internal networks, and the limit is ", int{NW_INTERNAL_NETWORK_LIMIT},
				 ": list fewer and wider ones in its configuration"));
	for (const model::InboundRule &rule : policy.inbound)
		if (!rule.denies)
			std::ranges::copy(
				rule.destinations,
				std::back_inserter(rule.target ? gateway.external : gateway.routed));
	return std::make_shared<const Gateway>(std::move(gateway));
}

std::uint32_t node_count_of(const Gateway &gateway, std::size_t reject_bits)
{
	const std::size_t count = gateway.inbound.nodes.size() +
				  (reject_bits + NW_REJECT_BITS_PER_NODE - 1) / NW_REJECT_BITS_PER_NODE;
	// One more keeps them out of the last node, which readers take for a nw_hosts_trailer.
	return static_cast<std::uint32_t>(count == 0 ? 0 : count + 1);
}

std::uint32_t gateway_node_count(const CompiledPolicy &policy)
{
	return node_count_of(*policy.tables().gateway, reject_bit_count(policy));
}

void write_gateway_nodes(const CompiledPolicy &policy, std::span<nw_policy_node> nodes)
{
	const Classifier &inbound = policy.tables().gateway->inbound;
	if (!inbound.nodes.empty())
		write_inbound_nodes(inbound, nodes);
	std::size_t node = inbound.nodes.size();
	for (std::size_t first = 0; first < reject_bit_count(policy); first += NW_REJECT_BITS_PER_NODE)
		nodes[node++] = reject_bits(policy, policy.decisions().subspan(first));
}

void CompiledPolicy::write_gateway(nw_gateway_policy &gateway) const
{
	constexpr std::size_t kept_bytes = offsetof(nw_gateway_policy, flags);
	std::memset(reinterpret_cast<char *>(&gateway) + kept_bytes, 0, sizeof gateway - kept_bytes);
	const Gateway &compiled = *tables_->gateway;
	if (compiled.has_tunnels)
		gateway.flags |= NW_GATEWAY_TUNNELS;
	if (tables_->has_rejects)
		gateway.flags |= NW_GATEWAY_REJECTS;
	if (!compiled.asymmetric.empty())
		gateway.flags |= NW_GATEWAY_ASYMMETRIC;
	if (reject_bit_count(*this) != 0)
		gateway.reject_node =
			static_cast<std::uint32_t>(nodes().size() + compiled.inbound.nodes.size());
	if (!compiled.inbound.nodes.empty()) {
		gateway.flags |= NW_GATEWAY_INBOUND;
		gateway.inbound_node = static_cast<std::uint32_t>(nodes().size());
		write_inbound_root(compiled.inbound, gateway);
		std::ranges::transform(*tables_->inbound, gateway.forward, &Tables::Inbound::forward);
	}
	if (compiled.has_internal_rules) {
		gateway.internal_count = static_cast<std::uint32_t>(compiled.internal.size());
		std::ranges::transform(compiled.internal, gateway.internal, abi_network);
	}
	gateway.nat_range_count = static_cast<std::uint32_t>(compiled.nat_ranges.size());
	std::ranges::copy(compiled.nat_ranges, gateway.nat_range);
}

} // namespace neuwerk::policy
