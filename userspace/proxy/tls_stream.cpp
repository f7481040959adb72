// Connects OpenSSL to a Wire. OpenSSL never sees the end of the TCP stream, so a half-closed side stays
// writable.
#include "proxy/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>

namespace neuwerk::proxy {

namespace {

constexpr int certificate_alerts[] = {SSL_AD_BAD_CERTIFICATE,     SSL_AD_UNSUPPORTED_CERTIFICATE,
				      SSL_AD_CERTIFICATE_REVOKED, SSL_AD_CERTIFICATE_EXPIRED,
				      SSL_AD_CERTIFICATE_UNKNOWN, SSL_AD_UNKNOWN_CA,
				      SSL_AD_DECRYPT_ERROR,       SSL_AD_CERTIFICATE_REQUIRED};

} // namespace

struct TlsStream::Bio {
	static int read(BIO *bio, char *space, std::size_t size, std::size_t *count)
	{
		auto &stream = *static_cast<TlsStream *>(BIO_get_data(bio));
		*count = stream.wire_.read_wire({space, size});
		stream.is_starved_ = *count == 0;
		BIO_clear_retry_flags(bio);
		if (stream.is_starved_)
			BIO_set_retry_read(bio);
		return stream.is_starved_ ? 0 : 1;
	}

	static int write(BIO *bio, const char *bytes, std::size_t size, std::size_t *count)
	{
		static_cast<TlsStream *>(BIO_get_data(bio))->wire_.write_wire({bytes, size});
		*count = size;
		return 1;
	}

	static long control(BIO *, int command, long, void *)
	{
		return command == BIO_CTRL_FLUSH ? 1 : 0;
	}

	static const BIO_METHOD *method()
	{
		static const BIO_METHOD *const made = [] {
			BIO_METHOD *out = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "wire");
			BIO_meth_set_read_ex(out, read);
			BIO_meth_set_write_ex(out, write);
			BIO_meth_set_ctrl(out, control);
			return out;
		}();
		return made;
	}
};

TlsStream::TlsStream(SSL *ssl, Wire &wire) : ssl_(ssl), wire_(wire)
{
	BIO *bio = BIO_new(Bio::method());
	if (!ssl || !bio)
		throw std::bad_alloc();
	BIO_set_data(bio, this);
	BIO_set_init(bio, 1);
	SSL_set_bio(ssl_, bio, bio);
	SSL_set_app_data(ssl_, this);
}

TlsStream::~TlsStream()
{
	SSL_free(ssl_);
}

TlsStream::Progress TlsStream::progress_after_error()
{
	if (is_starved_)
		return Progress::waits;
	const unsigned long error = ERR_peek_error();
	ERR_clear_error();
	if (error == 0 && is_established_ && (SSL_get_shutdown(ssl_) & SSL_RECEIVED_SHUTDOWN) != 0)
		return Progress::closed;
	const int reason = ERR_GET_REASON(error);
	const char *words = ERR_reason_error_string(error);
	failure = {words ? words : "the peer closed the connection"};
	failure->is_bad_certificate = reason == SSL_R_CERTIFICATE_VERIFY_FAILED;
	if (SSL_get_verify_mode(ssl_) != SSL_VERIFY_NONE && !is_established_ &&
	    SSL_get_verify_result(ssl_) != X509_V_OK) {
		failure->what = X509_verify_cert_error_string(SSL_get_verify_result(ssl_));
		failure->is_bad_certificate = true;
	}
	// A TLS 1.3 client of OpenSSL sends its alert unencrypted, which reads as a bad record.
	failure->rejects_certificate =
		std::ranges::count(certificate_alerts, reason - SSL_AD_REASON_OFFSET) != 0 ||
		reason == SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC;
	return Progress::failed;
}

TlsStream::Progress TlsStream::handshake()
{
	is_starved_ = false;
	is_established_ = SSL_do_handshake(ssl_) == 1;
	return is_established_ ? Progress::done : progress_after_error();
}

TlsStream::Progress TlsStream::read(std::span<char> &space)
{
	for (std::size_t filled = 0, count = 0; filled < space.size(); filled += count) {
		// A call that finds nothing would still allocate and free OpenSSL's buffer.
		is_starved_ = filled != 0 && wire_.is_wire_empty() && SSL_has_pending(ssl_) == 0;
		if (is_starved_ ||
		    SSL_read_ex(ssl_, space.data() + filled, space.size() - filled, &count) != 1) {
			space = space.first(filled);
			return progress_after_error();
		}
	}
	return Progress::done;
}

void TlsStream::write(std::string_view bytes)
{
	std::size_t count = 0;
	if (!failure && SSL_write_ex(ssl_, bytes.data(), bytes.size(), &count) != 1) {
		ERR_clear_error();
		failure = {"encryption failed"};
	}
}

void TlsStream::write_close_notify()
{
	if (!failure && is_established_ && SSL_shutdown(ssl_) < 0)
		ERR_clear_error();
}

std::pair<inspection::Reason, std::string> TlsStream::handshake_problem() const
{
	using inspection::Reason;
	const bool lacks_issuer = SSL_get_verify_result(ssl_) == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
	if (failure && failure->is_bad_certificate)
		return {Reason::bad_certificate,
			failure->what + (lacks_issuer
						 ? "; add the issuer to proxy.upstream_ca or proxy.host_cas"
						 : "")};
	if (is_asked_for_certificate)
		return {Reason::client_certificate, "the server ended the handshake"};
	return {Reason::upstream_failed,
		"TLS handshake: " + (failure ? failure->what : "the server closed the connection")};
}

bool TlsStream::is_established() const
{
	return is_established_;
}

bool TlsStream::has_unread_records() const
{
	return !is_starved_;
}

std::string_view TlsStream::alpn() const
{
	const unsigned char *bytes = nullptr;
	unsigned size = 0;
	SSL_get0_alpn_selected(ssl_, &bytes, &size);
	return {reinterpret_cast<const char *>(bytes), size};
}

bool TlsStream::is_tls13() const
{
	return SSL_version(ssl_) >= TLS1_3_VERSION;
}

std::shared_ptr<const inspection::ServerCertificate> TlsStream::server_certificate() const
{
	std::vector<std::string> chain_der;
	const STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl_);
	for (int i = 0; i < sk_X509_num(chain); i++) {
		const X509 *certificate = sk_X509_value(chain, i);
		std::string &der = chain_der.emplace_back(std::max(i2d_X509(certificate, nullptr), 0), '\0');
		auto *at = reinterpret_cast<unsigned char *>(der.data());
		if (!der.empty())
			i2d_X509(certificate, &at);
	}
	return inspection::ServerCertificate::read(chain_der).value_or(nullptr);
}

} // namespace neuwerk::proxy
