// Fills a bank once no packet reads it any more.
#include "dataplane/publish/policy_bank.h"

#include "abi/gateway.h"
#include "dataplane/publish/grace_period.h"
#include "path/line.h"

#include <algorithm>

namespace neuwerk::dataplane {

Result<> fill_policy_bank(const PinnedMaps &maps, const policy::CompiledPolicy &policy,
			  std::uint32_t generation)
{
	NW_TRY(wait_for_readers(maps));
	const std::uint32_t bank = generation & 1;
	const auto bank_of = [&](auto both) {
		return both.subspan(bank * (both.size() / 2), both.size() / 2);
	};
	nw_gateway_policy &gateway = maps.gateway_policy.as<nw_gateway_policy>()[bank];
	nw_publish(&gateway.generation, 0u);
	policy.write_gateway(gateway);
	nw_publish(&gateway.generation, generation);
	policy.write_nodes(bank_of(maps.policy_nodes.elements<nw_policy_node>()));
	std::ranges::copy(policy.decisions(), bank_of(maps.policy_decisions.elements<nw_decision>()).begin());
	nw_publish(&maps.policy_active.as<nw_policy_active>()->root[bank], policy.root());
	return {};
}

} // namespace neuwerk::dataplane
