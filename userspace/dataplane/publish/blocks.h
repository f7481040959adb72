// Temporary blocks into the map of abi/block.h.
#pragma once

#include "dataplane/publish/pinned_maps.h"

namespace neuwerk::dataplane {

// As Corridor::set_blocks.
[[nodiscard]] Result<> write_blocks(const PinnedMaps &maps, std::span<const Block> blocks);

} // namespace neuwerk::dataplane
