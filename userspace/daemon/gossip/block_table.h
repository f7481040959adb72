// Blocks and the networks that are never blocked, as one table for XDP. Pure.
#pragma once

#include "daemon/gossip/restrictions.h"
#include "dataplane/corridor.h"

namespace neuwerk::daemon {

inline constexpr std::size_t block_limit_count = 4096;
inline constexpr std::uint8_t widest_block_bits = 8; // a wider one is a typing error

struct Exemption {
	Network network;
	std::string why; // "a gateway"
};

[[nodiscard]] inline bool covers(const Network &wide, const Network &narrow)
{
	return wide.length <= narrow.length && wide.contains(narrow.address);
}

// Of blocks that are in force. Several nodes may have filled the last places at once: twice the limit is
// taken, the newest first.
[[nodiscard]] std::vector<dataplane::Block>
block_table(std::vector<Restriction> blocks, const std::vector<Exemption> &exemptions, std::int64_t now_ms);

} // namespace neuwerk::daemon
