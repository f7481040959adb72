// Tells whether every member of the cluster understands the records of a feature level.
#pragma once

#include "store/state/state.h"

namespace neuwerk::state {

inline constexpr std::uint32_t key_rotation_level = 11; // of the root key, the bundle key and the API's CA

[[nodiscard]] bool all_members_know(const Store &store, std::uint32_t level);
// The same for the data planes that a control plane knows, including those that are down.
[[nodiscard]] bool all_data_planes_know(const Store &store, std::uint32_t level);
// Fails with conflict unless all members know the level. `action` begins the message.
[[nodiscard]] Result<> require_level(const Store &store, std::uint32_t level, std::string_view action);

} // namespace neuwerk::state
