// Switches the check of blocks on and off, and copies the IPv4 blocks to the map of abi/block.h.
#pragma once

#include "dataplane/publish/pinned_maps.h"

#include <map>
#include <optional>

namespace neuwerk::dataplane {

class BlockWriter {
public:
	// Implements Corridor::set_blocks. It writes only the changes since the previous call.
	[[nodiscard]] Result<> write(const PinnedMaps &maps, std::span<const Block> blocks);

private:
	using Entries = std::map<std::pair<std::uint32_t, std::uint32_t>, std::int64_t>; // key and value
	[[nodiscard]] static Entries read(int fd);

	std::optional<Entries> written_; // nullopt: not known
};

} // namespace neuwerk::dataplane
