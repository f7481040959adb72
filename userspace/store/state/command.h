// A write as the log stores it: checked, compressed, serialised.
#pragma once

#include "store/state/state.h"

#include <cstdint>
#include <string>

namespace neuwerk::state {

inline constexpr std::uint32_t first_command_version = 1; // every neuwerkd applies it

// The least version that can express it, so that older members go on applying what they understand.
[[nodiscard]] std::uint32_t version_of(const Write &write);
// Fails with invalid_argument; `what` names the key that is wrong.
[[nodiscard]] Result<std::string> encode(const Write &write, std::int64_t leader_time_ms,
					 std::uint32_t version, std::size_t limit_count = operations_limit);

} // namespace neuwerk::state
