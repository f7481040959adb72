// Front door of tls/: the server name in a ClientHello, from the bytes of TCP or the Initial packets of QUIC.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::tls {

struct Greeting {
	enum class Kind {
		incomplete,
		nameless, // no TLS, or a ClientHello without a server name
		named,
		unreadable, // it begins as TLS does, and a server might make more of it than we do
	};
	Kind kind;
	std::string name = {};          // lower case, without a last dot; letters, digits, '-', '_' and '.'
	bool is_other_protocol = false; // with `nameless`
};

// The first bytes of a stream, which come in any order.
class Hello {
public:
	static constexpr std::size_t limit_bytes = 16 << 10; // what lies beyond is ignored

	void add(std::uint64_t offset, std::string_view bytes);
	[[nodiscard]] Greeting read_records() const;   // TCP
	[[nodiscard]] Greeting read_handshake() const; // QUIC

private:
	[[nodiscard]] Greeting concluded(Greeting read) const;

	std::string bytes_;
	std::vector<bool> has_;
	std::size_t whole_bytes_ = 0; // up to the first gap
	bool is_contradicted_ = false;
};

// One packet with a long header, of QUIC version 1 or 2.
struct QuicPacket {
	std::string_view bytes, connection_id; // that of its destination
	std::size_t number_offset;
	bool is_initial, is_version_2;
};
// Takes it off the front of a datagram; nullopt: there is none.
[[nodiscard]] std::optional<QuicPacket> take_quic_packet(std::string_view &datagram);

// The frames of a client's Initial packet. `first_id` is the connection id of the first one that it sent.
[[nodiscard]] std::optional<std::string> open_initial(const QuicPacket &packet, std::string_view first_id);
// False: there is a frame that no Initial packet may have.
[[nodiscard]] bool add_crypto_frames(std::string_view frames, Hello &hello);

} // namespace neuwerk::tls
