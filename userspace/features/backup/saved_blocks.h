// Converts blocks to and from the field `blocks` of a backup's manifest.
#pragma once

#include "base/result.h"
#include "controller/modes/fabric/restrictions.h"

namespace neuwerk::daemon {

// Returns a JSON array, or an empty string if there is no block.
[[nodiscard]] std::string save_blocks(const std::vector<Restriction> &blocks);
// Leaves out the blocks that have expired.
[[nodiscard]] Result<std::vector<Restriction>> load_blocks(std::string_view saved, std::int64_t now_ms);

} // namespace neuwerk::daemon
