// Splits a message into chunks that fit a frame, and reassembles them with size and CRC checks. It does no
// I/O.
//
// The fields are those of RaftPiece (proto/neuwerk/v1/raft.proto). A stream preserves order, so a chunk out
// of sequence means a faulty peer, and the stream ends.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

struct Piece {
	std::uint64_t message; // counts the messages of a stream, from 1
	std::uint64_t total_bytes;
	std::uint64_t offset;
	std::string_view body;
	std::uint32_t crc32c;

	[[nodiscard]] std::uint32_t expected_crc32c() const;
};

class Cutter {
public:
	// `bytes` is not empty.
	Cutter(std::uint64_t message, std::string bytes);

	// The next `body_bytes_max` bytes; the view lives as long as the Cutter stays where it is.
	[[nodiscard]] Piece next(std::size_t body_bytes_max);

	[[nodiscard]] bool is_done() const
	{
		return offset_ == bytes_.size();
	}

private:
	std::uint64_t message_;
	std::string bytes_;
	std::size_t offset_ = 0;
};

class Assembler {
public:
	// A message that claims more than `message_bytes_max` is refused at its first chunk. Memory grows
	// with the received bytes, not with the claimed size.
	explicit Assembler(std::size_t message_bytes_max);

	// Returns a complete message, or nullopt if more chunks follow. Fails with corrupt (the CRC) or
	// invalid_argument (out of sequence, too large). The Assembler is unusable after a failure.
	[[nodiscard]] Result<std::optional<std::string>> add(const Piece &piece);

private:
	std::size_t message_bytes_max_;
	std::uint64_t whole_ = 0; // messages that are complete
	std::uint64_t total_bytes_ = 0;
	std::string bytes_;
};

} // namespace neuwerk::cluster
