// Tests the listener's key exchange, and the certificate file formats that it accepts.
#include "api/http/tls_context.h"

#include "base/temporary_directory.h"
#include "base/crypto/pki.h"

#include <doctest/doctest.h>
#include <openssl/ssl.h>

#include <filesystem>
#include <fstream>
#include <unistd.h>

using namespace neuwerk;

namespace {

std::string with_crlf(const std::string &text)
{
	std::string out;
	for (const char c : text)
		out += c == '\n' ? std::string("\r\n") : std::string(1, c);
	return out;
}

// Returns the group of a handshake with a client that offers `groups`, or 0 if it fails.
long negotiated_group(SSL_CTX *server_context, const char *groups)
{
	using Connection = std::unique_ptr<SSL, decltype(&SSL_free)>;
	boost::asio::ssl::context client_context(boost::asio::ssl::context::tls_client);
	const Connection client(SSL_new(client_context.native_handle()), SSL_free);
	const Connection server(SSL_new(server_context), SSL_free);
	SSL_set1_groups_list(client.get(), groups);
	BIO *client_end = nullptr, *server_end = nullptr;
	REQUIRE(BIO_new_bio_pair(&client_end, 0, &server_end, 0) == 1);
	SSL_set_bio(client.get(), client_end, client_end);
	SSL_set_bio(server.get(), server_end, server_end);
	for (int flight = 0; flight < 3; flight++) {
		SSL_connect(client.get());
		if (SSL_accept(server.get()) == 1)
			return SSL_get_negotiated_group(server.get());
	}
	return 0;
}

} // namespace

TEST_CASE("the key exchange is the client's first choice")
{
	const auto ca = crypto::create_ca("test", {0, 4'000'000'000});
	REQUIRE(ca);
	const TemporaryDirectory directory;
	const std::string path = directory.path() + "/pem";
	std::ofstream(path) << ca->certificate_pem << ca->key_pem;
	const auto context = api::make_tls_context(path, path);
	REQUIRE(context);
	SSL_CTX *server = (*context)->native_handle();
	constexpr bool prefers_x25519 = OPENSSL_VERSION_PREREQ(3, 5); // to the two slow curves
	CHECK(negotiated_group(server, prefers_x25519 ? "P-384" : "P-384:P-256:X25519") == NID_secp384r1);
	CHECK(negotiated_group(server, prefers_x25519 ? "P-521" : "P-521:X25519") == NID_secp521r1);
	CHECK(negotiated_group(server, "X25519:P-384") == NID_X25519);
	CHECK(negotiated_group(server, "P-256:X25519") == NID_X9_62_prime256v1);
}

TEST_CASE("a certificate with a byte-order mark, CRLF or text before it is the same certificate")
{
	const auto ca = crypto::create_ca("test", {0, 4'000'000'000});
	REQUIRE(ca);
	const std::string directory =
		std::filesystem::temp_directory_path() / ("nw-pem-" + std::to_string(getpid()));
	std::filesystem::create_directories(directory);
	const std::string mark = "\xef\xbb\xbf";
	for (const std::string &before : {std::string(), mark, mark + "Bag Attributes\n"}) {
		CAPTURE(before);
		std::ofstream(directory + "/c") << before << with_crlf(ca->certificate_pem);
		std::ofstream(directory + "/k") << before << with_crlf(ca->key_pem);
		CHECK(api::make_tls_context(directory + "/c", directory + "/k"));
	}
	std::ofstream(directory + "/c") << "no PEM";
	CHECK_FALSE(api::make_tls_context(directory + "/c", directory + "/k"));
	CHECK_FALSE(api::make_tls_context(directory + "/absent", directory + "/k"));
	std::filesystem::remove_all(directory);
}
