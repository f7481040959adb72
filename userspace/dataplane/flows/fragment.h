// What the header of a fragment says, in IPv4 (RFC 791 §3.1) and in IPv6 (RFC 8200 §4.5).
#pragma once

#include "base/ip.h"

#include <optional>
#include <span>

namespace neuwerk::dataplane {

// What the fragments of one datagram have in common.
struct DatagramId {
	Address source, destination;
	std::uint32_t identification_be = 0;
	std::uint8_t protocol = 0; // IPv6 has none here: only its first fragment counts for that

	bool operator==(const DatagramId &) const = default;
};

struct Fragment {
	DatagramId datagram;
	std::uint32_t offset_bytes, bytes;
	bool is_last;
};

// None: a whole packet, or a frame that ends too soon.
[[nodiscard]] std::optional<Fragment> fragment_in(std::span<const std::uint8_t> frame);

} // namespace neuwerk::dataplane
