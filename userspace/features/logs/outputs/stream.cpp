// Wraps OpenSSL. One chain of BIOs serves both TCP and TLS.
#include "features/logs/outputs/stream.h"

#include "base/address.h"
#include "base/delegated_files.h"
#include "base/text.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <system_error>

namespace neuwerk::logs {

namespace {

using TlsContext = std::shared_ptr<SSL_CTX>;

std::unexpected<Error> tls_failure(std::string_view what)
{
	const unsigned long code = ERR_get_error();
	ERR_clear_error();
	const char *reason = ERR_reason_error_string(code);
	if (ERR_SYSTEM_ERROR(code))
		return fail(ErrorKind::invalid_argument,
			    text(what, ": ", std::generic_category().message(ERR_GET_REASON(code))));
	return fail(ErrorKind::invalid_argument, text(what, ": ", reason ? reason : "TLS error"));
}

Result<TlsContext> load_tls(const TlsSettings &tls)
{
	ERR_clear_error();
	TlsContext owner(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
	SSL_CTX *context = owner.get();
	if (!context)
		return tls_failure("TLS");
	SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
	SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
	SSL_CTX_set_default_passwd_cb(context, [](char *, int, int, void *) { return 0; }); // never prompts
	if ((tls.ca_path.empty() ? SSL_CTX_set_default_verify_paths(context)
				 : SSL_CTX_load_verify_file(context, ReadablePath(tls.ca_path).c_str())) != 1)
		return tls_failure("ca_path " + tls.ca_path);
	if (tls.cert_path.empty())
		return owner;
	if (SSL_CTX_use_certificate_chain_file(context, ReadablePath(tls.cert_path).c_str()) != 1)
		return tls_failure("cert_path " + tls.cert_path);
	if (SSL_CTX_use_PrivateKey_file(context, ReadablePath(tls.key_path).c_str(), SSL_FILETYPE_PEM) != 1 ||
	    SSL_CTX_check_private_key(context) != 1)
		return tls_failure("key_path " + tls.key_path);
	return owner;
}

bool expect_server(SSL *session, const std::string &name)
{
	if (parse_address(name))
		return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), name.c_str()) == 1;
	SSL_set_hostflags(session, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	return SSL_set1_host(session, name.c_str()) == 1 &&
	       SSL_set_tlsext_host_name(session, name.c_str()) == 1;
}

} // namespace

Result<> check_tls(const TlsSettings &settings)
{
	return load_tls(settings).transform([](const TlsContext &) {});
}

Result<> StreamSender::send(std::string_view bytes, const std::stop_token &stop)
{
	Result<> sent = stream_ && check_open() ? Result<>() : open(stop);
	if (sent)
		sent = transmit(bytes, stop);
	if (!sent) {
		stream_.reset();
		socket_.reset();
	}
	return sent;
}

Result<> StreamSender::open(const std::stop_token &stop)
{
	stream_.reset();
	socket_ = NW_TRY(dialer_.connect(SOCK_STREAM, stop));
	const auto set = [this](int level, int option, int value) {
		(void)setsockopt(socket_.get(), level, option, &value, sizeof value);
	};
	set(SOL_SOCKET, SO_KEEPALIVE, 1);
	set(IPPROTO_TCP, TCP_KEEPIDLE, keepalive_s);
	set(IPPROTO_TCP, TCP_KEEPINTVL, keepalive_s);
	set(IPPROTO_TCP, TCP_USER_TIMEOUT, dead_peer_timeout_ms);
	set(IPPROTO_TCP, TCP_NODELAY, 1);
	if (!tls_)
		stream_.reset(BIO_new_socket(socket_.get(), BIO_NOCLOSE), BIO_free_all);
	else
		NW_TRY(shake_hands(*tls_, stop));
	(void)await_socket(socket_, POLLRDHUP, refusal_timeout, stop);
	return stream_ ? check_open() : failure("connect");
}

Result<> StreamSender::shake_hands(const TlsSettings &tls, const std::stop_token &stop)
{
	const auto context = NW_TRY(load_tls(tls));
	stream_.reset(BIO_new_ssl(context.get(), 1), BIO_free_all);
	SSL *session = nullptr;
	if (!stream_ || BIO_get_ssl(stream_.get(), &session) != 1 || !expect_server(session, tls.server_name))
		return tls_failure("TLS handshake");
	BIO_push(stream_.get(), BIO_new_socket(socket_.get(), BIO_NOCLOSE));
	const Instant deadline = SystemClock().now() + connect_timeout;
	while (BIO_do_handshake(stream_.get()) != 1) {
		if (const long verdict = SSL_get_verify_result(session); verdict != X509_V_OK)
			return fail(ErrorKind::unavailable,
				    text("the certificate of ", tls.server_name,
					 " is refused: ", X509_verify_cert_error_string(verdict)));
		if (!await_retry(deadline - SystemClock().now(), stop))
			return failure("TLS handshake");
	}
	return {};
}

// A collector sends no data. Reading finds the end of the stream and TLS alerts.
Result<> StreamSender::check_open()
{
	std::array<char, 4096> ignored{};
	ERR_clear_error();
	if (BIO_read(stream_.get(), ignored.data(), ignored.size()) > 0 || BIO_should_retry(stream_.get()))
		return {};
	return failure("connect");
}

Result<> StreamSender::transmit(std::string_view bytes, const std::stop_token &stop)
{
	while (!bytes.empty()) {
		if (std::size_t written = 0;
		    BIO_write_ex(stream_.get(), bytes.data(), bytes.size(), &written) == 1)
			bytes.remove_prefix(written);
		else if (!await_retry(no_timeout, stop))
			return failure("send");
	}
	// Bytes in the kernel's send buffer would be lost with the connection.
	bool is_broken = false;
	for (Duration pause = std::chrono::milliseconds(1);; pause = std::min(2 * pause, longest_ack_pause)) {
		if (int pending_bytes = 0;
		    ioctl(socket_.get(), SIOCOUTQ, &pending_bytes) == 0 && pending_bytes == 0)
			return {};
		if (is_broken || stop.stop_requested())
			return dialer_.failure("send", is_broken ? take_socket_error(socket_) : ECANCELED);
		is_broken = await_socket(socket_, 0, pause, stop);
	}
}

bool StreamSender::await_retry(Duration timeout, const std::stop_token &stop)
{
	if (!BIO_should_retry(stream_.get()))
		return false;
	if (await_socket(socket_, BIO_should_read(stream_.get()) ? POLLIN : POLLOUT, timeout, stop))
		return true;
	errno = ETIMEDOUT;
	return false;
}

std::unexpected<Error> StreamSender::failure(std::string_view operation) const
{
	const int number = errno == 0 ? ECONNRESET : errno; // OpenSSL leaves 0 at the end of the stream.
	return ERR_peek_error() != 0 ? tls_failure(operation) : dialer_.failure(operation, number);
}

} // namespace neuwerk::logs
