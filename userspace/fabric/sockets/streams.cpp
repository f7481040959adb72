// The adapter of Asio's TLS streams and of OpenSSL's pre-shared keys.
#include "fabric/sockets/streams.h"
#include "fabric/sockets/asio_endpoints.h"

#include "base/address.h"

#include <boost/asio/read.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>

#include <netinet/tcp.h>

#include <algorithm>
#include <cstdio>

namespace neuwerk::fabric {

using namespace std::chrono_literals;
using Tcp = asio::ip::tcp;
using Failure = boost::system::error_code;

namespace {

// Of each kind: strangers, who never get beyond the handshake, displace only each other.
constexpr std::size_t open_limit_count = 256, opening_limit_count = 64;
constexpr std::size_t queue_limit_bytes = 4 * frame_limit_bytes;
constexpr Duration handshake_limit = 3s;
// Who dialled hangs up first: it knows that nothing is on its way.
constexpr Duration dialled_idle_limit = 40s, accepted_idle_limit = 60s;
constexpr Duration sweep_period = 500ms;
// After a split, a new stream is there sooner than TCP's next attempt on the old one.
constexpr int unacknowledged_limit_ms = 5000;

} // namespace

class Streams::Stream : public std::enable_shared_from_this<Stream> {
public:
	Stream(Streams &owner, Tcp::socket socket, const Route &its_route, std::optional<KeyId> key)
	    : route(its_route), dialled_with(key), owner_(owner), tls_(std::move(socket), owner.tls_)
	{
		SSL_set_ex_data(tls_.native_handle(), own_index(), this);
	}

	// `step` of this stream once an operation has succeeded.
	auto then(void (Stream::*step)())
	{
		return [self = shared_from_this(), step](Failure failure, auto...) {
			if (failure || !self->tls_.lowest_layer().is_open())
				return self->close();
			(*self.*step)();
		};
	}

	void open()
	{
		if (dialled_with)
			tls_.lowest_layer().async_connect(
				{to_asio(route.endpoint.address), route.endpoint.port},
				then(&Stream::shake_hands));
		else
			shake_hands();
	}

	void send(std::string_view frame)
	{
		if (queued_.size() + frame.size() > queue_limit_bytes)
			return;
		const std::uint32_t length_be = htonl(static_cast<std::uint32_t>(frame.size()));
		queued_.append(reinterpret_cast<const char *>(&length_be), sizeof length_be).append(frame);
		if (is_open && writing_.empty())
			write();
	}

	void close()
	{
		const auto self = shared_from_this();
		Failure ignored;
		tls_.lowest_layer().close(ignored); // NOLINT(bugprone-unused-return-value): it is `ignored`
		owner_.streams_.erase(route.connection);
	}

	[[nodiscard]] bool is_writing() const
	{
		return !queued_.empty() || !writing_.empty();
	}

	static unsigned offer_key(SSL *ssl, const char *, char *name, unsigned name_room, unsigned char *key,
				  unsigned room)
	{
		(void)std::snprintf(name, name_room, "%u", of(ssl).dialled_with.value_or(0));
		return find_key(ssl, name, key, room);
	}

	static unsigned find_key(SSL *ssl, const char *name, unsigned char *key, unsigned room)
	{
		const auto id = parse_number(name, UINT32_MAX);
		const auto found = id ? of(ssl).owner_.find_key_(static_cast<KeyId>(*id)) : std::nullopt;
		if (!found || found->size() > room)
			return 0;
		std::ranges::copy(*found, key);
		return static_cast<unsigned>(found->size());
	}

	const Route route;
	const std::optional<KeyId> dialled_with;
	bool is_open = false;
	Instant last_use = std::chrono::steady_clock::now();

private:
	static int own_index() // Asio uses the first for itself
	{
		static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
		return index;
	}

	static Stream &of(const SSL *ssl)
	{
		return *static_cast<Stream *>(SSL_get_ex_data(ssl, own_index()));
	}

	void shake_hands()
	{
		const int fd = tls_.lowest_layer().native_handle(), yes = 1;
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_limit_ms, sizeof(int));
		if (dialled_with) // no certificate is trusted: a server without the key fails here
			SSL_set_verify(tls_.native_handle(), SSL_VERIFY_PEER, nullptr);
		tls_.async_handshake(dialled_with ? asio::ssl::stream_base::client
						  : asio::ssl::stream_base::server,
				     then(&Stream::begin));
	}

	void begin()
	{
		is_open = true;
		read_length();
		write();
	}

	void write()
	{
		writing_ = std::exchange(queued_, {});
		last_use = std::chrono::steady_clock::now();
		if (!writing_.empty())
			asio::async_write(tls_, asio::buffer(writing_), then(&Stream::write));
	}

	void read_length()
	{
		asio::async_read(tls_, asio::buffer(&length_be_, sizeof length_be_),
				 then(&Stream::read_frame));
	}

	void read_frame()
	{
		if (ntohl(length_be_) > frame_limit_bytes)
			return close();
		reading_.resize(ntohl(length_be_));
		asio::async_read(tls_, asio::buffer(reading_), then(&Stream::hand_over));
	}

	void hand_over()
	{
		last_use = std::chrono::steady_clock::now();
		owner_.receive_(route, std::exchange(reading_, {}));
		read_length();
	}

	Streams &owner_;
	asio::ssl::stream<Tcp::socket> tls_;
	std::uint32_t length_be_ = 0;
	std::string reading_, writing_, queued_;
};

Streams::Streams(asio::io_context &io, KeyFinder find_key, Receiver receive)
    : find_key_(std::move(find_key)), receive_(std::move(receive)), tls_(asio::ssl::context::tlsv13),
      acceptor_(io), sweeper_(io)
{
	SSL_CTX *context = tls_.native_handle();
	SSL_CTX_set_ciphersuites(context,
				 "TLS_AES_128_GCM_SHA256"); // these callbacks bind the key to SHA-256
	SSL_CTX_set_psk_client_callback(context, Stream::offer_key);
	SSL_CTX_set_psk_server_callback(context, Stream::find_key);
	SSL_CTX_set_num_tickets(context, 0);
}

std::uint16_t Streams::listen(const Endpoint &bind)
{
	own_address_ = bind.address;
	acceptor_ = Tcp::acceptor(acceptor_.get_executor(), {to_asio(bind.address), bind.port});
	return acceptor_.local_endpoint().port();
}

void Streams::serve()
{
	const Instant now = std::chrono::steady_clock::now();
	for (auto next = streams_.begin(); next != streams_.end();) {
		Stream &stream = *(next++)->second;
		const Duration idle_limit = stream.dialled_with ? dialled_idle_limit : accepted_idle_limit;
		if (now - stream.last_use > (stream.is_open ? idle_limit : handshake_limit))
			stream.close();
	}
	if (!is_accepting_)
		accept();
	sweeper_.expires_after(sweep_period);
	sweeper_.async_wait([this](Failure failure) {
		if (!failure)
			serve();
	});
}

void Streams::accept()
{
	is_accepting_ = true;
	acceptor_.async_accept([this](Failure failure, Tcp::socket socket) {
		is_accepting_ = false;
		if (failure) // out of descriptors: the next sweep tries again
			return;
		const Tcp::endpoint remote = socket.remote_endpoint(failure);
		if (!failure)
			add(std::move(socket), from_asio(remote), std::nullopt).open();
		accept();
	});
}

Streams::Stream &Streams::add(Tcp::socket socket, const Endpoint &endpoint, std::optional<KeyId> dialled_with)
{
	const auto make_room = [&](std::size_t limit_count, auto is_of_kind) {
		std::vector<Stream *> kind;
		for (const auto &[connection, stream] : streams_)
			if (is_of_kind(*stream))
				kind.push_back(stream.get());
		if (kind.size() >= limit_count)
			std::ranges::min(kind, {}, &Stream::last_use)->close();
	};
	make_room(open_limit_count, [](const Stream &stream) { return stream.is_open; });
	make_room(opening_limit_count, [&](const Stream &stream) {
		return !stream.is_open && stream.dialled_with.has_value() == dialled_with.has_value();
	});
	const Route route{endpoint, Way::stream, ++last_connection_};
	return *(streams_[route.connection] =
			 std::make_shared<Stream>(*this, std::move(socket), route, dialled_with));
}

void Streams::send(const Route &route, KeyId key, std::string_view frame)
{
	const auto found = route.connection ? streams_.find(route.connection)
					    : std::ranges::find_if(streams_, [&](const auto &pair) {
						      return pair.second->dialled_with == key &&
							     pair.second->route.endpoint == route.endpoint;
					      });
	if (found != streams_.end())
		return found->second->send(frame);
	if (route.connection)
		return;
	// From the address that others know, where a firewall between us looks at it.
	Tcp::socket socket(acceptor_.get_executor());
	const Tcp::endpoint own(to_asio(own_address_), 0);
	Failure failure;
	if (!own_address_.is_unspecified() &&
	    (socket.open(own.protocol(), failure) || socket.bind(own, failure)))
		return;
	Stream &stream = add(std::move(socket), route.endpoint, key);
	stream.send(frame);
	stream.open();
}

bool Streams::is_writing() const
{
	return std::ranges::any_of(streams_, [](const auto &pair) { return pair.second->is_writing(); });
}

} // namespace neuwerk::fabric
