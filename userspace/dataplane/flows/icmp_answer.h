// Builds the ICMP errors that this node sends for dropped packets (RFC 792, RFC 1812 §4.3, RFC 4443).
#pragma once

#include "base/ip.h"

#include <cstddef>
#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

struct IcmpError {
	std::uint8_t type = 0; // 0: no error is sent
	std::uint8_t code = 0;
	std::uint16_t mtu_bytes = 0; // with "fragmentation needed"
	Address source = {};         // of the error
};

// Returns the length of the error frame for `frame`.
[[nodiscard]] std::size_t answer_bytes(std::span<const std::uint8_t> frame);

// Rewrites a frame into its ICMP error, addressed to the neighbour that sent it. The caller first resizes the
// frame to answer_bytes().
void write_answer(std::span<std::uint8_t> frame, const IcmpError &error);

} // namespace neuwerk::dataplane
