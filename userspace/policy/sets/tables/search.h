// Finds the sets of an address in the nodes of the map `address_sets`, or of a copy.
#pragma once

#include "base/ip.h"
#include "path/address_set.h"

#include <bit>
#include <span>

namespace neuwerk::sets {

// `roots` is as in nw_set_node. A reference beyond the nodes finds no set.
[[nodiscard]] inline nw_set_membership search(std::span<const nw_set_node> nodes, const __u64 &roots,
					      const Address &address)
{
	const auto key = std::bit_cast<nw_address>(address);
	auto ref =
		static_cast<__u32>(__atomic_load_n(&roots, __ATOMIC_ACQUIRE) >> (address.is_ipv4() ? 0 : 32));
	for (int level = 0; level < NW_SET_LEVEL_LIMIT && ref & NW_SET_BRANCH; level++) {
		if (ref - NW_SET_BRANCH >= nodes.size())
			return {};
		ref = nw_set_child(&nodes[ref - NW_SET_BRANCH], &key, !address.is_ipv4());
	}
	return ref == NW_SET_NONE || ref >= nodes.size() ? nw_set_membership{} : nodes[ref].membership;
}

} // namespace neuwerk::sets
