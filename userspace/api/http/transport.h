// Transfers the bytes of a connection, over TLS or a plain socket. It wraps Asio and OpenSSL.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/ssl/context.hpp>

#include <functional>
#include <memory>
#include <string_view>

namespace neuwerk::api {

using TcpSocket = boost::asio::ip::tcp::socket;
using LocalSocket = boost::asio::local::stream_protocol::socket;
using TlsContext = std::shared_ptr<boost::asio::ssl::context>;

// Use it only on the thread of the socket's io_context. One read and one write may be pending at a time.
// `Done` is always called asynchronously, and buffers must live until then. A closed peer causes an error,
// never a signal.
class Transport {
public:
	using Done = std::function<void(boost::system::error_code, std::size_t bytes)>;

	virtual ~Transport() = default;
	virtual void handshake(Done done) = 0;
	virtual void read_some(char *to, std::size_t limit_bytes, Done done) = 0;
	virtual void write(std::string_view bytes, Done done) = 0; // all of them
	// Ends the output with close_notify and then FIN.
	virtual void finish(Done done) = 0;
	// Reads unwanted bytes below the TLS layer, after finish().
	virtual void discard_some(char *to, std::size_t limit_bytes, Done done) = 0;
	virtual void cancel() = 0; // pending operations end with operation_aborted
	virtual void close() = 0;
};

[[nodiscard]] std::unique_ptr<Transport> tls_transport(TcpSocket socket, TlsContext context);
[[nodiscard]] std::unique_ptr<Transport> local_transport(LocalSocket socket);
[[nodiscard]] std::unique_ptr<Transport> plain_transport(TcpSocket socket);

} // namespace neuwerk::api
