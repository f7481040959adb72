// Any bytes as pieces of messages and as a message: what is put together is what was cut, a lie ends the
// stream, and a message that is taken survives another trip over the wire.
//
// Byte 0 chooses; the rest is as each function says.
#include "cluster/raft/transport/codec.h"
#include "cluster/raft/transport/chunks.h"

#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

constexpr std::size_t message_limit_bytes = 1024;

void require(bool holds)
{
	if (!holds)
		std::abort();
}

std::uint64_t take(std::string_view &text, std::size_t bytes)
{
	std::uint64_t number = 0;
	for (; bytes > 0 && !text.empty(); bytes--) {
		number = number << 8 | static_cast<unsigned char>(text.front());
		text.remove_prefix(1);
	}
	return number;
}

// Pieces as a broken peer would send them: message (1 byte), total (2), offset (2), length of the body (1), 0
// for a wrong CRC (1), the body.
void check_pieces(std::string_view text)
{
	Assembler assembler(message_limit_bytes);
	std::uint64_t whole = 0;
	std::string expected; // of the message at hand
	while (!text.empty()) {
		Piece piece{take(text, 1), take(text, 2), take(text, 2), {}, 0};
		const std::size_t body_bytes = take(text, 1);
		const bool is_crc_right = take(text, 1) != 0;
		piece.body = text.substr(0, body_bytes);
		text.remove_prefix(piece.body.size());
		piece.crc32c = piece.expected_crc32c() ^ (is_crc_right ? 0 : 1);
		const auto added = assembler.add(piece);
		if (!added)
			return;
		require(is_crc_right && piece.message == whole + 1 && piece.offset == expected.size());
		require(piece.total_bytes <= message_limit_bytes);
		expected += piece.body;
		require(added->has_value() == (expected.size() == piece.total_bytes));
		if (!*added)
			continue;
		require(**added == expected);
		expected.clear();
		whole++;
	}
}

// Two messages, cut every `text[0] + 1` bytes.
void check_cutting(std::string_view text)
{
	const std::size_t piece_bytes = take(text, 1) + 1;
	text = text.substr(0, message_limit_bytes);
	if (text.empty())
		return;
	Assembler assembler(message_limit_bytes);
	for (const std::uint64_t message : {1, 2}) {
		Cutter cutter(message, std::string(text));
		while (!cutter.is_done()) {
			const auto added = assembler.add(cutter.next(piece_bytes));
			require(added && added->has_value() == cutter.is_done());
			require(!*added || **added == text);
		}
	}
}

void check_message(std::string_view text)
{
	const auto message = decode_message(text);
	if (!message) {
		require(message.error().kind == ErrorKind::invalid_argument && !message.error().what.empty());
		return;
	}
	const auto again = decode_message(encode_message(*message));
	require(again && *again == *message);
	(void)consensus::validate(*message, message->from, message->to);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *bytes, std::size_t count)
{
	if (count == 0)
		return 0;
	const std::string_view text(reinterpret_cast<const char *>(bytes) + 1, count - 1);
	switch (bytes[0] % 3) {
	case 0:
		check_pieces(text);
		break;
	case 1:
		check_cutting(text);
		break;
	default:
		check_message(text);
	}
	return 0;
}
