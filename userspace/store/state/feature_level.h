// Tells whether every member of the cluster understands the records of a feature level.
#pragma once

#include "store/state/state.h"

namespace neuwerk::state {

[[nodiscard]] bool all_members_know(const Store &store, std::uint32_t level);
// The same for the data planes that a control plane knows, including those that are down.
[[nodiscard]] bool all_data_planes_know(const Store &store, std::uint32_t level);

} // namespace neuwerk::state
