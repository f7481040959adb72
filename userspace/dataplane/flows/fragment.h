// Parses the fragment fields of IPv4 (RFC 791 §3.1) and IPv6 (RFC 8200 §4.5).
#pragma once

#include "base/ip.h"

#include <optional>
#include <span>

namespace neuwerk::dataplane {

// What the fragments of one datagram have in common.
struct DatagramId {
	Address source, destination;
	std::uint32_t identification_be = 0;
	std::uint8_t protocol = 0; // 0 for IPv6, where only the first fragment's protocol counts

	bool operator==(const DatagramId &) const = default;
};

struct Fragment {
	DatagramId datagram;
	std::uint32_t offset_bytes, bytes;
	bool is_last;
};

// Returns nothing for an unfragmented packet or a truncated frame.
[[nodiscard]] std::optional<Fragment> fragment_in(std::span<const std::uint8_t> frame);

} // namespace neuwerk::dataplane
