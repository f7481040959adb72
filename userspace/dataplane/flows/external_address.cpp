// Finds the pool of a client by its group, and an address in the pool by rendezvous hashing.
#include "dataplane/flows/external_address.h"

#include "dataplane/flows/environment.h"

#include "evaluate.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

std::uint32_t pool_in_generation(const DataplaneMemory &memory, const nw_address &client,
				 std::uint32_t generation)
{
	const PolicyScope scope(memory);
	const nw_gateway_policy *gateway = nw_gateway_of(generation, 0);
	if (!gateway || gateway->nat_range_count == 0)
		return 0;
	const nw_tuple tuple{.source = client};
	nw_question question{.value = {NW_HOST32(client.word_be[3])},
			     .first_node = (generation & 1) * memory.config->policy_node_limit};
	if (const __u32 root = nw_load(&memory.active->root[generation & 1]);
	    NW_REF_FIELD(root) == NW_FIELD_FAMILIES)
		(void)nw_enter_families(&question, &tuple, root); // This replaces a set member by its alias.
	const std::span ranges(gateway->nat_range,
			       std::min<std::size_t>(gateway->nat_range_count, NW_NAT_RANGE_LIMIT));
	const __u32 source = question.value[NW_FIELD_SOURCE];
	const auto range = std::ranges::lower_bound(ranges, source, {}, &nw_nat_range::last);
	return range != ranges.end() && range->first <= source ? range->pool % NW_NAT_POOL_LIMIT : 0;
}

unsigned pool_mask_of(const DataplaneMemory &memory, const nw_address &client)
{
	if (!memory.nat || std::ranges::all_of(memory.nat->pool, std::logical_not()))
		return ~0u;
	for (int i = 0; i < NW_WALK_TRIES; i++) {
		const std::uint32_t generation = nw_load(&memory.active->generation);
		const std::uint32_t pool = pool_in_generation(memory, client, generation);
		if (generation == nw_load(&memory.active->generation))
			return memory.nat->pool[pool];
	}
	return 0;
}

} // namespace

// A change of the pool moves only the clients of the addresses that it adds or removes.
std::optional<std::uint8_t> external_of(const DataplaneMemory &memory, const nw_address &client,
					std::uint8_t uplink)
{
	const nw_config &config = *memory.config;
	const unsigned own = ~unsigned{config.port[uplink % NW_PORT_LIMIT].foreign_externals};
	unsigned mask = pool_mask_of(memory, client) &
			((1u << std::min<int>(config.external_count, NW_EXTERNAL_LIMIT)) - 1);
	if (mask != 0 && (mask & own) == 0 && memory.nat) // The group has no address on this uplink.
		mask = memory.nat->pool[0];
	mask &= own;
	if (std::has_single_bit(mask))
		return std::countr_zero(mask);
	std::optional<std::uint8_t> best;
	std::uint64_t best_score = 0;
	for (std::uint8_t i = 0; mask >> i != 0; i++) {
		const std::uint64_t score = fingerprint_of(0, client, config.external[i].word_be[3]);
		if (mask >> i & 1 && score > best_score) {
			best = i;
			best_score = score;
		}
	}
	return best;
}

std::uint8_t external_for_next_hop(const nw_config &config, std::uint8_t external, const Address &masqueraded)
{
	const std::uint32_t choices = config.externals_by_next_hop;
	for (std::uint8_t i = 0; choices >> external & 1 && i < NW_EXTERNAL_LIMIT; i++)
		if (choices >> i & 1 && model::from_abi(config.external[i]) == masqueraded)
			return i;
	return external;
}

} // namespace neuwerk::dataplane
