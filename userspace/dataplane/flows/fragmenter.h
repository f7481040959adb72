// Fragments datagrams that exceed the MTU of their route and lack the DF flag (RFC 791 §3.2, RFC 4787
// REQ-13).
#pragma once

#include "abi/config.h"
#include "path/packet.h"

#include <cstddef>
#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

// Enough for the longest datagram that a port accepts at the minimum MTU of 68, with 48 data bytes each.
inline constexpr std::size_t piece_limit = NW_MTU_MAX_BYTES / 48 + 1;

// Returns false for a datagram with options, because some options must be copied into every fragment.
[[nodiscard]] bool may_be_split(const nw_wire_ipv4 &ip);

// Splits the datagram in the frame `whole` into fragments of at most `piece_bytes`. The datagram must be
// longer than that.
class Pieces {
public:
	Pieces(std::span<const std::uint8_t> whole, std::uint16_t piece_bytes);

	[[nodiscard]] std::size_t count() const;
	// Returns the length of the frame for this fragment.
	[[nodiscard]] std::size_t frame_bytes(std::size_t number) const;
	// `frame` has frame_bytes(number) bytes. The first fragment may overwrite `whole` if it is written
	// last.
	void write(std::size_t number, std::span<std::uint8_t> frame) const;

private:
	std::span<const std::uint8_t> whole_;
	nw_wire_ipv4 ip_;
	std::size_t data_bytes_;     // of the datagram
	std::size_t fragment_bytes_; // of data, in every fragment but the last
};

} // namespace neuwerk::dataplane
