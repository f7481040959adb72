// Connects to an HTTPS server. Its certificate is not verified, because it may be a proxy's and the tunnelled
// protocol does the authentication.
#include "base/files.h"
#include "base/text.h"
#include "base/websocket/pump.h"

#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include <netinet/tcp.h>

namespace neuwerk::tunnel {

namespace {

using Tcp = boost::asio::ip::tcp;
using Tls = boost::asio::ssl::stream<Tcp::socket>;

constexpr int unacknowledged_limit_ms = 5000;

boost::asio::ssl::context &client_context()
{
	static boost::asio::ssl::context context(boost::asio::ssl::context::tls_client);
	return context;
}

class TlsCarrier final : public Carrier {
public:
	explicit TlsCarrier(boost::asio::io_context &io) : tls(io, client_context()) {}
	void read_some(char *to, std::size_t limit_bytes, Done done) override
	{
		tls.async_read_some(boost::asio::buffer(to, limit_bytes), std::move(done));
	}
	void write(std::string_view bytes, Done done) override
	{
		boost::asio::async_write(tls, boost::asio::buffer(bytes.data(), bytes.size()),
					 std::move(done));
	}
	void close() override
	{
		boost::system::error_code ignored;
		tls.lowest_layer().close(ignored); // NOLINT(bugprone-unused-return-value): it is `ignored`
	}

	Tls tls;
};

// Any failure releases this object, which closes `inner`.
struct Dialling : std::enable_shared_from_this<Dialling> {
	Dialling(boost::asio::io_context &its_io, Fd its_inner) : io(its_io), inner(std::move(its_inner)) {}

	void connect(const Tcp::endpoint &server)
	{
		deadline.async_wait([weak = weak_from_this()](boost::system::error_code) {
			if (const auto self = weak.lock(); self && self->carrier)
				self->carrier->close();
		});
		carrier->tls.lowest_layer().async_connect(
			server, [self = shared_from_this()](boost::system::error_code failure) {
				if (!failure)
					self->shake_hands();
			});
	}

	void shake_hands()
	{
		const int fd = carrier->tls.lowest_layer().native_handle(), yes = 1;
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_limit_ms, sizeof(int));
		carrier->tls.async_handshake(
			Tls::client, [self = shared_from_this()](boost::system::error_code failure) {
				if (!failure)
					upgrade(self->io, std::move(self->carrier), self->authority,
						self->target, std::move(self->inner));
			});
	}

	boost::asio::io_context &io;
	Fd inner;
	std::string authority, target;
	std::unique_ptr<TlsCarrier> carrier = std::make_unique<TlsCarrier>(io);
	boost::asio::steady_timer deadline{io, handshake_limit};
};

} // namespace

Result<Fd> dial(boost::asio::io_context &io, const Tcp::endpoint &server, const std::string &host,
		const std::string &target)
{
	return socket_pair().transform([&](std::pair<Fd, Fd> &&ends) {
		const auto dialling = std::make_shared<Dialling>(io, std::move(ends.first));
		boost::system::error_code is_name;
		const bool is_ipv6 = boost::asio::ip::make_address(host, is_name).is_v6();
		if (is_name) // RFC 6066 §3: no addresses
			SSL_ctrl(dialling->carrier->tls.native_handle(), SSL_CTRL_SET_TLSEXT_HOSTNAME,
				 TLSEXT_NAMETYPE_host_name, std::string(host).data());
		dialling->authority = text(is_ipv6 ? text('[', host, ']') : host, ':', server.port());
		dialling->target = target;
		dialling->connect(server);
		return std::move(ends.second);
	});
}

Result<std::pair<Fd, Fd>> socket_pair()
{
	std::array<int, 2> ends{};
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
		return std::unexpected(system_error("socketpair", "tunnel", errno));
	return std::pair(Fd(ends[0]), Fd(ends[1]));
}

} // namespace neuwerk::tunnel
