// Sets up OpenSSL for the handshakes with clients and servers, whatever the system's configuration prefers.
#include "proxy/configuration.h"

#include "policy/hosts/hosts.h"
#include "proxy/leaves.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>

namespace neuwerk::proxy {

namespace {

constexpr const char *key_exchange_groups = "X25519:P-256:P-384:P-521";
constexpr const char *tls13_ciphers =
	"TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char *tls12_ciphers = "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20:HIGH:!aNULL:!PSK:!SRP";
constexpr int tls_security_level = 2; // refuses SHA-1 signatures and RSA keys below 2048 bits
constexpr std::size_t read_ahead_bytes = 66 << 10;

TlsStream &stream_of(const SSL *ssl)
{
	return *static_cast<TlsStream *>(SSL_get_app_data(ssl));
}

int answer_alpn(SSL *ssl, const unsigned char **chosen, unsigned char *size, const unsigned char *, unsigned,
		void *)
{
	const std::string &answer = stream_of(ssl).alpn_answer;
	*chosen = reinterpret_cast<const unsigned char *>(answer.data());
	*size = static_cast<unsigned char>(answer.size());
	return answer.empty() ? SSL_TLSEXT_ERR_NOACK : SSL_TLSEXT_ERR_OK;
}

// Many servers ask for a certificate and do without one.
int note_certificate_request(SSL *ssl, X509 **, EVP_PKEY **)
{
	stream_of(ssl).is_asked_for_certificate = true;
	return 0;
}

void note_renegotiation(const SSL *ssl, int event, int alert)
{
	if (event == SSL_CB_WRITE_ALERT && (alert & 0xff) == SSL_AD_NO_RENEGOTIATION)
		stream_of(ssl).has_refused_renegotiation = true;
}

// An anchor need not be a root. Returns false if a text has no certificate.
bool add_anchors(X509_STORE *store, std::span<const std::string> pems)
{
	X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
	return std::ranges::all_of(pems, [&](const std::string &pem) {
		const std::vector<Owned<X509>> anchors = inspection::certificates_in(pem);
		for (const Owned<X509> &anchor : anchors)
			X509_STORE_add_cert(store, anchor.get());
		return !anchors.empty();
	});
}

Owned<SSL_CTX> new_context(const SSL_METHOD *method)
{
	Owned<SSL_CTX> made(SSL_CTX_new(method));
	SSL_CTX *context = made.get();
	if (!context)
		throw std::bad_alloc();
	SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
	SSL_CTX_set_security_level(context, tls_security_level);
	SSL_CTX_set1_groups_list(context, key_exchange_groups);
	SSL_CTX_set_ciphersuites(context, tls13_ciphers);
	SSL_CTX_set_cipher_list(context, tls12_ciphers);
	SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
					     SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
	SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_info_callback(context, note_renegotiation);
	SSL_CTX_set_num_tickets(context, 0);
	SSL_CTX_set_read_ahead(context, 1);
	SSL_CTX_set_default_read_buffer_len(context, read_ahead_bytes);
	return made;
}

Owned<BIO> reader_of(const std::string &pem)
{
	return Owned<BIO>(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

// OpenSSL's wildcards match no underscore, unlike those of browsers, curl and Go. So the wildcard itself is
// accepted as a second name.
bool expect_name(SSL *ssl, const std::string &name)
{
	const std::size_t dot = name.find('.');
	const bool needs_wildcard = name.find('_') < dot && dot != name.rfind('.');
	return SSL_set1_host(ssl, name.c_str()) == 1 &&
	       (!needs_wildcard || SSL_add1_host(ssl, ('*' + name.substr(dot)).c_str()) == 1);
}

std::unexpected<Error> bad_settings(std::string what)
{
	ERR_clear_error();
	return fail(ErrorKind::invalid_argument, std::move(what));
}

} // namespace

struct Configuration::Contexts {
	Result<> load_ca(const Settings &settings)
	{
		std::vector<Owned<X509>> chain = inspection::certificates_in(settings.ca_chain_pem);
		char no_passphrase[] = "";
		Owned<EVP_PKEY> key(PEM_read_bio_PrivateKey(reader_of(settings.ca_key_pem).get(), nullptr,
							    nullptr, no_passphrase));
		if (chain.empty() || !key)
			return bad_settings(
				"interception CA: the certificate or the key is not in PEM format");
		if (X509_check_private_key(chain.front().get(), key.get()) != 1)
			return bad_settings("interception CA: the key does not belong to the certificate");
		if (X509_check_ca(chain.front().get()) == 0)
			return bad_settings("interception CA: the certificate may not sign certificates");
		for (const Owned<X509> &each : chain)
			if (X509_self_signed(each.get(), 0) != 1)
				X509_add_cert(issuers.get(), each.get(), X509_ADD_FLAG_UP_REF);
		leaves.emplace(std::move(chain.front()), std::move(key));
		return {};
	}

	// The store of a host reads the system's CAs from their directory on demand, because the bundle is
	// large.
	Result<> load_trust(const Settings &settings)
	{
		X509_STORE *common = SSL_CTX_get_cert_store(to_servers.get());
		X509_STORE_set_default_paths(common);
		bool is_valid = add_anchors(common, settings.upstream_ca_pem);
		for (const HostCa &each : settings.host_cas) {
			X509_STORE *store = host_stores.emplace_back(X509_STORE_new()).get();
			X509_LOOKUP_add_dir(X509_STORE_add_lookup(store, X509_LOOKUP_hash_dir()), nullptr,
					    X509_FILETYPE_DEFAULT);
			is_valid &= add_anchors(store, settings.upstream_ca_pem) &&
				    add_anchors(store, {&each.pem, 1});
		}
		ERR_clear_error();
		return is_valid ? Result<>()
				: bad_settings("CAs for servers: one is not a certificate in PEM format");
	}

	std::vector<Owned<X509_STORE>> host_stores; // by Settings::host_cas
	Owned<SSL_CTX> to_clients = new_context(TLS_server_method()),
		       to_servers = new_context(TLS_client_method());
	Owned<STACK_OF(X509)> issuers{sk_X509_new_null()}; // sent after each leaf
	std::optional<Leaves> leaves;
};

Configuration::Configuration(Settings settings)
    : settings_(std::move(settings)), contexts_(std::make_unique<Contexts>())
{
	SSL_CTX_set_alpn_select_cb(contexts_->to_clients.get(), answer_alpn, nullptr);
	SSL_CTX_set_client_cert_cb(contexts_->to_servers.get(), note_certificate_request);
}

Configuration::~Configuration() = default;

Result<std::shared_ptr<const Configuration>> Configuration::of(Settings settings)
{
	auto made = std::make_shared<Configuration>(std::move(settings));
	Result<> loaded =
		made->settings_.ca_chain_pem.empty() ? Result<>() : made->contexts_->load_ca(made->settings_);
	made->settings_.ca_key_pem.clear();
	if (loaded && made->settings_.verifies_upstream)
		loaded = made->contexts_->load_trust(made->settings_);
	if (!loaded)
		return std::unexpected(loaded.error());
	return made;
}

bool Configuration::has_valid_ca() const
{
	return contexts_->leaves && contexts_->leaves->is_ca_valid(std::time(nullptr));
}

Result<Hop> Configuration::hop_to_parent(std::string_view authority) const
{
	if (!settings_.parent)
		return fail(ErrorKind::unavailable, "the parent proxy has just been removed");
	return ParentHandshake::make(*settings_.parent, parent_turn_, authority)
		.transform([](std::unique_ptr<ParentHandshake> &&parent) {
			const Endpoint endpoint = parent->endpoint;
			return Hop{endpoint, std::move(parent)};
		});
}

std::unique_ptr<TlsStream> Configuration::stream_to_server(Wire &wire, const std::string &name,
							   const Address &address,
							   std::string_view alpn) const
{
	SSL *ssl = SSL_new(contexts_->to_servers.get());
	auto stream = std::make_unique<TlsStream>(ssl, wire);
	SSL_set_connect_state(ssl);
	SSL_set_verify(ssl, settings_.verifies_upstream ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
	if (settings_.verifies_upstream)
		stream->verified_name = name;
	for (std::size_t i = 0; i < contexts_->host_stores.size() && !name.empty(); i++)
		if (std::ranges::any_of(settings_.host_cas[i].hosts, [&](const std::string &entry) {
			    return hosts::covers(entry, name);
		    })) {
			SSL_set1_verify_cert_store(ssl, contexts_->host_stores[i].get());
			break;
		}
	SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	const auto address_bytes = std::span(address.bytes()).last(address.bit_count() / 8);
	const bool is_named =
		name.empty() ? X509_VERIFY_PARAM_set1_ip(SSL_get0_param(ssl), address_bytes.data(),
							 address_bytes.size()) == 1
			     : expect_name(ssl, name) && SSL_set_tlsext_host_name(ssl, name.c_str()) == 1;
	if (!is_named || SSL_set_alpn_protos(ssl, reinterpret_cast<const unsigned char *>(alpn.data()),
					     static_cast<unsigned>(alpn.size())) != 0)
		throw std::bad_alloc();
	return stream;
}

std::unique_ptr<TlsStream> Configuration::stream_for_probe(Wire &wire, const std::string &name) const
{
	SSL *ssl = SSL_new(contexts_->to_servers.get());
	auto stream = std::make_unique<TlsStream>(ssl, wire);
	SSL_set_connect_state(ssl);
	if (!name.empty())
		SSL_set_tlsext_host_name(ssl, name.c_str());
	return stream;
}

Configuration::ToClient Configuration::stream_to_client(Wire &wire, const std::string &host) const
{
	const Leaves::Found leaf = contexts_->leaves->find(host, std::time(nullptr));
	SSL *ssl = SSL_new(contexts_->to_clients.get());
	auto stream = std::make_unique<TlsStream>(ssl, wire);
	SSL_set_accept_state(ssl);
	if (!leaf.certificate || SSL_use_cert_and_key(ssl, leaf.certificate.get(), contexts_->leaves->key(),
						      contexts_->issuers.get(), 1) != 1) {
		ERR_clear_error();
		stream.reset();
	}
	return {std::move(stream), leaf.is_new};
}

} // namespace neuwerk::proxy
