// Tunnels a local socket through a WebSocket (RFC 6455) in both directions, until either side closes. The
// tunnelled protocol must do the authentication. Call each function on the thread of its io_context.
#pragma once

#include "base/fd.h"
#include "base/result.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <functional>
#include <memory>
#include <string_view>

namespace neuwerk::tunnel {

// The connection below the WebSocket. `Done` is called later, never from within.
class Carrier {
public:
	using Done = std::function<void(boost::system::error_code, std::size_t bytes)>;

	virtual ~Carrier() = default;
	virtual void read_some(char *to, std::size_t limit_bytes, Done done) = 0;
	virtual void write(std::string_view bytes, Done done) = 0; // all of them
	virtual void close() = 0;
};

// Answers an upgrade request, whose request line and headers are `head`. Any other request gets a 400.
void accept(boost::asio::io_context &io, std::unique_ptr<Carrier> carrier, std::string_view head, Fd inner);

// Returns the local end of a tunnel to an HTTPS server without waiting. It is closed if connecting fails.
[[nodiscard]] Result<Fd> dial(boost::asio::io_context &io, const boost::asio::ip::tcp::endpoint &server,
			      const std::string &host, const std::string &target);

[[nodiscard]] Result<std::pair<Fd, Fd>> socket_pair();

} // namespace neuwerk::tunnel
