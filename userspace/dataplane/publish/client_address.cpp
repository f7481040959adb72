// Runs the poller's choice of an address on the pinned maps.
#include "dataplane/publish/client_address.h"

#include "dataplane/flows/external_address.h"
#include "dataplane/publish/set_map.h"
#include "policy/model/abi_address.h"
#include "policy/sets/tables/search.h"

namespace neuwerk::dataplane {

namespace {

// The array gets its own mapping, because another thread may replace it.
nw_set_membership pinned_sets_of(const PinnedMaps &maps, const Address &client)
{
	SetMap map(maps);
	if (!map.open() || map.nodes().empty())
		return {};
	return sets::search(map.nodes(), map.nodes().front().roots, client);
}

} // namespace

std::optional<Address> external_address_of(const PinnedMaps &maps, const Address &client, std::uint8_t uplink,
					   const Address &masqueraded)
{
	const nw_address source = model::to_abi(client);
	const nw_set_membership membership = pinned_sets_of(maps, client);
	const DataplaneMemory memory{.config = maps.config.as<nw_config>(),
				     .active = maps.policy_active.as<nw_policy_active>(),
				     .nodes = maps.policy_nodes.elements<nw_policy_node>(),
				     .gateways = maps.gateway_policy.elements<nw_gateway_policy>(),
				     .nat = maps.nat_config.as<nw_nat_config>(),
				     .only_membership = &membership};
	const auto index = external_of(memory, source, uplink);
	if (!index)
		return std::nullopt;
	return model::from_abi(
		memory.config->external[external_for_next_hop(*memory.config, *index, masqueraded)]);
}

} // namespace neuwerk::dataplane
