// Detects from the first bytes of a client whether it speaks TLS, HTTP or another protocol.
#pragma once

#include "policy/inspection/inspection.h"
#include "base/tls/tls.h"

namespace neuwerk::proxy {

// Recognises everything that a lenient server may take for an HTTP request line. It keeps no line, so it can
// also watch bytes that are being relayed.
class FirstLine {
public:
	enum class Kind { undecided, http, other };

	Kind add(std::string_view bytes);
	// Whether the undecided bytes begin like a usual request, so that it pays to wait for the rest.
	[[nodiscard]] bool resembles_http() const;

private:
	enum class Part { before, method, gap, rest };
	Kind add_letter(char letter);

	Kind kind_ = Kind::undecided;
	Part part_ = Part::before;
	std::string method_;      // its first letters, in upper case
	std::size_t matched_ = 0; // letters of "HTTP/"
	bool has_path_ = false;
};

// What the proxy needs from a ClientHello.
struct ClientHello {
	std::string name;
	std::string alpn; // in the wire format, and only the versions of HTTP
	bool offers_tls13 = false;
	std::size_t size_bytes = 0; // with its record headers
};

class FirstBytes {
public:
	void add(std::string_view bytes);

	// Returns nullopt while more bytes are needed.
	[[nodiscard]] std::optional<inspection::Protocol> protocol() const
	{
		return protocol_;
	}
	// Whether undecided bytes may be relayed as Protocol::other, while a FirstLine goes on watching.
	[[nodiscard]] bool may_be_other() const;
	[[nodiscard]] bool begins_like_tls() const;
	[[nodiscard]] bool is_http2() const;
	[[nodiscard]] const std::string &bytes() const
	{
		return bytes_;
	}
	[[nodiscard]] const ClientHello &hello() const // for Protocol::tls
	{
		return hello_;
	}

private:
	[[nodiscard]] std::optional<inspection::Protocol> classify_records();

	std::string bytes_;
	std::optional<inspection::Protocol> protocol_;
	tls::Hello records_;
	ClientHello hello_;
	FirstLine line_;
};

} // namespace neuwerk::proxy
