// Switches the check of blocks on and off, and copies the IPv4 blocks to the map of abi/block.h.
#pragma once

#include "dataplane/publish/pinned_maps.h"

#include <map>
#include <optional>

namespace neuwerk::dataplane {

class BlockWriter {
public:
	// As Corridor::set_blocks. Asks the kernel only for what differs from the call before.
	[[nodiscard]] Result<> write(const PinnedMaps &maps, std::span<const Block> blocks);

private:
	using Entries = std::map<std::pair<std::uint32_t, std::uint32_t>, std::int64_t>; // key and value
	[[nodiscard]] static Entries read(int fd);

	std::optional<Entries> written_; // nullopt: not known
};

} // namespace neuwerk::dataplane
