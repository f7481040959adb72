// Carries length-prefixed messages over TCP (RFC 7766) or TLS (RFC 7858), pipelined and in any order.
#include "features/dns/sockets/outlet.h"

#include "base/address.h"
#include "base/delegated_files.h"
#include "base/text.h"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

namespace neuwerk::names {

namespace {

namespace asio = boost::asio;
using Tcp = asio::ip::tcp;
using ErrorCode = boost::system::error_code;

constexpr Duration idle_limit = std::chrono::seconds(10); // without a whole message
constexpr std::size_t read_bytes = 4096, client_backlog_bytes = 256 << 10, upstream_backlog_bytes = 16 << 20;

class Stream final : public Outlet, public std::enable_shared_from_this<Stream> {
public:
	Stream(asio::io_context &io, const Client &client, Events events)
	    : socket_(io), idle_(io), client_(client), events_(std::move(events))
	{
	}

	void adopt(Fd socket);
	void dial(const Upstream &upstream, const Trust &trust);

	bool send(const Client *, std::string_view message) override
	{
		owed_count_ -= owed_count_ > 0;
		const bool is_first = unflushed_.empty();
		unflushed_ += {static_cast<char>(message.size() >> 8), static_cast<char>(message.size())};
		unflushed_ += message;
		return is_first;
	}
	void flush() override
	{
		queued_ += std::exchange(unflushed_, {});
		if (queued_.size() > (client_.is_stream ? client_backlog_bytes : upstream_backlog_bytes))
			idle_.expires_at(Instant::min()); // the peer does not read
		write();
	}
	void stop_reading() override {} // No later process inherits a connection.
	void close() override
	{
		is_closed_ = true;
		ErrorCode unused;
		(void)socket_.close(unused);
		idle_.cancel();
	}

private:
	void begin();
	void read();
	void take(std::size_t count);
	void write();
	void watch();
	[[nodiscard]] bool goes_on(const ErrorCode &error);

	Tcp::socket socket_;
	std::optional<asio::ssl::context> context_;
	std::optional<asio::ssl::stream<Tcp::socket &>> tls_;
	asio::steady_timer idle_;
	const Client client_; // is_stream: this is an accepted connection
	Events events_;
	Instant last_message_ = std::chrono::steady_clock::now();
	std::array<char, read_bytes> chunk_{};
	std::string received_, unflushed_, queued_, writing_;
	std::size_t owed_count_ = 0;
	bool is_open_ = false, is_closed_ = false, has_ended_ = false;
};

bool Stream::goes_on(const ErrorCode &error)
{
	if (error && !is_closed_) {
		close();
		const long result = tls_ ? SSL_get_verify_result(tls_->native_handle()) : X509_V_OK;
		events_.on_broken(result == X509_V_OK ? error.message()
						      : X509_verify_cert_error_string(result));
	}
	return !is_closed_;
}

void Stream::adopt(Fd socket)
{
	ErrorCode unused;
	(void)socket_.assign(client_.endpoint.address.is_ipv4() ? Tcp::v4() : Tcp::v6(), socket.get(),
			     unused);
	if (socket_.is_open())
		(void)socket.release();
	watch();
	begin();
}

void Stream::dial(const Upstream &upstream, const Trust &trust)
{
	if (!upstream.tls_name.empty()) {
		SSL_CTX_up_ref(trust.get());
		SSL *session = tls_.emplace(socket_, context_.emplace(trust.get())).native_handle();
		SSL_set1_host(session, upstream.tls_name.c_str());
		if (!parse_address(upstream.tls_name))
			SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
				 const_cast<char *>(upstream.tls_name.c_str()));
	}
	watch();
	const auto begin_if_fine = [self = shared_from_this()](const ErrorCode &error) {
		if (self->goes_on(error))
			self->begin();
	};
	socket_.async_connect(
		{asio::ip::make_address(format_address(upstream.endpoint.address)), upstream.endpoint.port},
		[this, begin_if_fine](const ErrorCode &error) {
			if (error || !tls_ || is_closed_)
				begin_if_fine(error);
			else
				tls_->async_handshake(asio::ssl::stream_base::client, begin_if_fine);
		});
}

void Stream::begin()
{
	ErrorCode unused;
	(void)socket_.set_option(Tcp::no_delay(true), unused);
	is_open_ = true;
	read();
	write();
}

// A client that has half-closed the connection still gets its answers.
void Stream::read()
{
	auto done = [this, self = shared_from_this()](const ErrorCode &error, std::size_t count) {
		has_ended_ = error == asio::error::eof && client_.is_stream &&
			     (owed_count_ > 0 || !writing_.empty());
		if (!has_ended_ && goes_on(error))
			take(count);
	};
	if (tls_)
		tls_->async_read_some(asio::buffer(chunk_), std::move(done));
	else
		socket_.async_read_some(asio::buffer(chunk_), std::move(done));
}

void Stream::take(std::size_t count)
{
	received_.append(chunk_.data(), count);
	std::string_view rest = received_;
	while (rest.size() >= 2 && !is_closed_) {
		const std::size_t bytes =
			static_cast<std::uint8_t>(rest[0]) * 256U + static_cast<std::uint8_t>(rest[1]);
		if (rest.size() < 2 + bytes ||
		    !goes_on(bytes == 0 ? ErrorCode(asio::error::eof) : ErrorCode()))
			break;
		owed_count_++;
		if (!events_.on_message(client_, rest.substr(2, bytes)))
			owed_count_ -= owed_count_ > 0;
		last_message_ = std::chrono::steady_clock::now();
		rest.remove_prefix(2 + bytes);
	}
	received_.erase(0, received_.size() - rest.size());
	events_.on_pause();
	if (!is_closed_)
		read();
}

void Stream::write()
{
	if (!is_open_ || is_closed_ || !writing_.empty() || queued_.empty())
		return;
	writing_.swap(queued_);
	auto done = [this, self = shared_from_this()](const ErrorCode &error, std::size_t) {
		writing_.clear();
		if (goes_on(has_ended_ && owed_count_ == 0 && queued_.empty() ? ErrorCode(asio::error::eof)
									      : error))
			write();
	};
	if (tls_)
		asio::async_write(*tls_, asio::buffer(writing_), std::move(done));
	else
		asio::async_write(socket_, asio::buffer(writing_), std::move(done));
}

void Stream::watch()
{
	idle_.expires_at(last_message_ + idle_limit);
	idle_.async_wait([this, self = shared_from_this()](const ErrorCode &cancelled) {
		const bool is_over =
			cancelled || std::chrono::steady_clock::now() >= last_message_ + idle_limit;
		if (goes_on(is_over ? ErrorCode(asio::error::timed_out) : ErrorCode()))
			watch();
	});
}

} // namespace

std::shared_ptr<Outlet> serve_stream(asio::io_context &io, Fd socket, const Client &client,
				     Outlet::Events events)
{
	auto made = std::make_shared<Stream>(io, client, std::move(events));
	made->adopt(std::move(socket));
	return made;
}

std::shared_ptr<Outlet> dial_stream(asio::io_context &io, const Upstream &upstream, const Trust &trust,
				    Outlet::Events events)
{
	auto made = std::make_shared<Stream>(io, Client(), std::move(events));
	made->dial(upstream, trust);
	return made;
}

Result<Trust> trust_in(const std::string &ca_file)
{
	Trust trust(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
	SSL_CTX_set_min_proto_version(trust.get(), TLS1_2_VERSION);
	SSL_CTX_set_verify(trust.get(), SSL_VERIFY_PEER, nullptr);
	if (ca_file.empty())
		SSL_CTX_set_default_verify_paths(trust.get());
	else if (SSL_CTX_load_verify_file(trust.get(), ReadablePath(ca_file).c_str()) != 1)
		return fail(ErrorKind::invalid_argument,
			    text("dns.upstream_ca: ", ca_file, " is no readable PEM certificate"));
	return trust;
}

} // namespace neuwerk::names
