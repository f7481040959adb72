// Detects from the first bytes of a client whether it speaks TLS, HTTP or another protocol.
#pragma once

#include "policy/inspection/inspection.h"
#include "base/http/first_line.h"
#include "base/tls/tls.h"
#include "dataplane/requests/host_reader.h"

namespace neuwerk::proxy {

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
	// For Protocol::http. Returns nullopt while more bytes are needed, and an empty name if there is
	// none.
	[[nodiscard]] std::optional<std::string> first_host();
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
	dataplane::HostReader host_reader_;
	dataplane::RequestedHosts hosts_;
	std::size_t host_read_bytes_ = 0;
};

} // namespace neuwerk::proxy
