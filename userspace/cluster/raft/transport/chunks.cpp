// Splits messages into chunks and reassembles them.
#include "cluster/raft/transport/chunks.h"

#include "base/crc32c.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

std::uint32_t Piece::expected_crc32c() const
{
	return crc32c_of_parts({body}, {message, total_bytes, offset});
}

Cutter::Cutter(std::uint64_t message, std::string bytes) : message_(message), bytes_(std::move(bytes)) {}

Piece Cutter::next(std::size_t body_bytes_max)
{
	Piece piece{message_, bytes_.size(), offset_,
		    std::string_view(bytes_).substr(offset_, body_bytes_max), 0};
	piece.crc32c = piece.expected_crc32c();
	offset_ += piece.body.size();
	return piece;
}

Assembler::Assembler(std::size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

Result<std::optional<std::string>> Assembler::add(const Piece &piece)
{
	const auto refuse = [&](std::string_view why) {
		return fail(ErrorKind::invalid_argument,
			    text("piece at ", piece.offset, " of message ", piece.message, ": ", why));
	};
	if (piece.expected_crc32c() != piece.crc32c)
		return fail(ErrorKind::corrupt, text("piece at ", piece.offset, " of message ", piece.message,
						     ": its CRC does not fit"));
	if (piece.message != whole_ + 1)
		return refuse(text("message ", whole_ + 1, " had to follow"));
	if (piece.offset != bytes_.size())
		return refuse(text("offset ", bytes_.size(), " had to follow"));
	if (piece.offset == 0) {
		if (piece.total_bytes > message_bytes_max_)
			return refuse(text("a message of ", piece.total_bytes, " bytes, at most ",
					   message_bytes_max_, " are taken"));
		total_bytes_ = piece.total_bytes;
	}
	if (piece.total_bytes != total_bytes_)
		return refuse(
			text("its message had ", total_bytes_, " bytes before, now ", piece.total_bytes));
	if (piece.body.empty() || piece.body.size() > total_bytes_ - piece.offset)
		return refuse(text("it has ", piece.body.size(), " bytes of a message of ", total_bytes_));
	bytes_ += piece.body;
	if (bytes_.size() < total_bytes_)
		return std::nullopt;
	whole_++;
	return std::optional(std::exchange(bytes_, {}));
}

} // namespace neuwerk::cluster
