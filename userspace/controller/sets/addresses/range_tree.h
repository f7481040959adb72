// Reads and changes the copy-on-write B+ trees of abi/address_set.h.
#pragma once

#include "controller/sets/addresses/node_pool.h"
#include "controller/sets/addresses/ranges.h"
#include "base/ip.h"

namespace neuwerk::address_sets {

// Changes one set in both families and commits. It copies only the nodes that change, and their parents.
[[nodiscard]] Result<> edit_ranges(NodePool &pool, std::uint32_t set, const RangeEdits &edits);

// Uses the same steps as the packet pipeline.
[[nodiscard]] nw_set_membership find_membership(const NodePool &pool, const Address &address);

} // namespace neuwerk::address_sets
