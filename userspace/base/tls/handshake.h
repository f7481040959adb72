// Reads the cleartext part of a TLS handshake from both directions of a TCP connection.
#pragma once

#include "base/tls/tls.h"

#include <utility>

namespace neuwerk::tls {

// Reassembles the beginning of a byte stream. The first copy of a byte is kept.
class Stream {
public:
	static constexpr std::size_t limit_bytes = 64 << 10; // Later bytes are ignored.

	// Returns whether any of the bytes was new.
	bool add(std::size_t offset, std::string_view bytes);
	[[nodiscard]] std::string_view prefix() const; // up to the first gap
	[[nodiscard]] std::size_t memory_bytes() const;
	[[nodiscard]] bool is_empty() const
	{
		return ranges_.empty();
	}
	// Two copies of a byte differed.
	[[nodiscard]] bool is_contradicted() const
	{
		return is_contradicted_;
	}

private:
	using Range = std::pair<std::size_t, std::size_t>; // begin and end
	std::string bytes_;
	std::vector<Range> ranges_; // ascending, with a gap between any two
	bool is_contradicted_ = false;
};

struct ClientHello {
	ParsedHello parsed;
	// The records before this offset were read: those of a complete hello, or those that precede an
	// incomplete second hello.
	std::size_t end_bytes = 0;
};
[[nodiscard]] ClientHello read_first_hello(std::string_view stream);
// `stream` begins after the first hello. ChangeCipherSpec and early data may precede the second one.
[[nodiscard]] ClientHello read_second_hello(std::string_view stream);

struct ServerFlight {
	enum class Kind {
		incomplete,
		certificate,
		hidden,     // TLS 1.3, or a resumed session
		unreadable, // a fatal alert, a cipher suite without certificates, or not TLS
	};
	Kind kind = Kind::incomplete;
	bool has_retry = false; // It began with a HelloRetryRequest.
	std::string chain = {}; // the certificate_list of TLS 1.2, without its own length
};
[[nodiscard]] ServerFlight read_server_flight(std::string_view stream);

// Converts between a certificate_list and DER certificates. A malformed list has no certificates.
[[nodiscard]] std::vector<std::string> split_chain(std::string_view chain);
[[nodiscard]] std::string join_chain(const std::vector<std::string> &certificates);

} // namespace neuwerk::tls
