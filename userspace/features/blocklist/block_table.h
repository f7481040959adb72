// Combines blocks and exemptions into one table for XDP.
#pragma once

#include "controller/modes/fabric/restrictions.h"
#include "dataplane/corridor.h"

namespace neuwerk::daemon {

namespace topic {
inline constexpr std::string_view block = "block.ip", unblock = "unblock.ip";
}
extern const RestrictionKind block_kind;

inline constexpr std::size_t block_limit_count = 4096;

// A block that is wider than the allocation of a large provider is probably a typing error.
[[nodiscard]] constexpr std::uint8_t widest_block_bits(const Network &network)
{
	return network.address.is_ipv4() ? 8 : 32;
}

struct Exemption {
	Network network;
	std::string why; // "a gateway"
};

[[nodiscard]] inline bool covers(const Network &wide, const Network &narrow)
{
	return wide.length <= narrow.length && wide.contains(narrow.address);
}

// Takes the active blocks, newest first, up to twice the limit. Several nodes may have reached the limit
// concurrently.
[[nodiscard]] std::vector<dataplane::Block>
block_table(std::vector<Restriction> blocks, const std::vector<Exemption> &exemptions, std::int64_t now_ms);

} // namespace neuwerk::daemon
