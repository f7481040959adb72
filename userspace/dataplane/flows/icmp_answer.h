// ICMP errors of our own: what the sender of a packet is told that ends here (RFC 792, RFC 1812 §4.3, RFC
// 4443).
#pragma once

#include "base/ip.h"

#include <cstddef>
#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

struct IcmpError {
	std::uint8_t type = 0; // 0: the sender is told nothing
	std::uint8_t code = 0;
	std::uint16_t mtu_bytes = 0; // with "fragmentation needed"
	Address source = {};         // who says it
};

// How long the frame becomes that answers `frame`.
[[nodiscard]] std::size_t answer_bytes(std::span<const std::uint8_t> frame);

// Turns a frame, made answer_bytes() long, into the error about itself, back to the neighbour that sent it.
void write_answer(std::span<std::uint8_t> frame, const IcmpError &error);

} // namespace neuwerk::dataplane
