// Extracts the server name of a ClientHello from a TCP stream or from QUIC Initial packets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::tls {

struct ParsedHello {
	enum class Kind {
		incomplete,
		nameless, // no TLS, or a ClientHello without a server name
		named,
		unreadable, // starts like TLS but cannot be parsed; a server might still accept it
	};
	Kind kind;
	std::string name = {};          // lower case, without a last dot; letters, digits, '-', '_' and '.'
	bool is_other_protocol = false; // with `nameless`
};

// Reassembles the first bytes of a stream, which arrive in any order.
class Hello {
public:
	static constexpr std::size_t limit_bytes = 16 << 10; // later bytes are ignored

	void add(std::uint64_t offset, std::string_view bytes);
	[[nodiscard]] ParsedHello read_records() const;   // TCP
	[[nodiscard]] ParsedHello read_handshake() const; // QUIC

private:
	[[nodiscard]] ParsedHello concluded(ParsedHello read) const;

	std::string bytes_;
	std::vector<bool> has_;       // valid from whole_bytes_ on
	std::size_t whole_bytes_ = 0; // up to the first gap
	bool is_contradicted_ = false;
};

// One packet with a long header, of QUIC version 1 or 2.
struct QuicPacket {
	std::string_view bytes, connection_id; // the destination connection id
	std::size_t number_offset;
	bool is_initial, is_version_2;
};
// Consumes the first packet of a datagram. Returns nullopt if there is none.
[[nodiscard]] std::optional<QuicPacket> take_quic_packet(std::string_view &datagram);

// The frames of a client's Initial packet. `first_id` is the connection id of the first one that it sent.
[[nodiscard]] std::optional<std::string> open_initial(const QuicPacket &packet, std::string_view first_id);
// Returns false for a frame that is not allowed in an Initial packet.
[[nodiscard]] bool add_crypto_frames(std::string_view frames, Hello &hello);

} // namespace neuwerk::tls
