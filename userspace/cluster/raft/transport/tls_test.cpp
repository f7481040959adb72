// Tests with openssl that the cluster listener accepts only TLS 1.3 with a client certificate.
#include "cluster/pki/certificate_service.h"

#include "cluster/raft/transport/transport_fixture.h"

#include <cstdio>
#include <cstdlib>

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace neuwerk::cluster::testing;

namespace {

// The output of `openssl s_client` against the node. Its standard input ends at once; with -ign_eof it stays
// until the other side closes.
std::string s_client(const Node &node, const std::string &arguments)
{
	const std::string command = "openssl s_client -connect " + node.endpoint() + " -alpn h2 -CAfile '" +
				    node.path("ca.crt") + "' " + arguments + " </dev/null 2>&1";
	FILE *output = popen(command.c_str(), "r");
	REQUIRE(output != nullptr);
	std::string text;
	char buffer[4096];
	while (const std::size_t count = fread(buffer, 1, sizeof buffer, output))
		text.append(buffer, count);
	pclose(output);
	return text;
}

std::string certificate_of(const Node &node)
{
	return "-cert '" + node.path("node.crt") + "' -key '" + node.path("node.key") + "' ";
}

bool has(const std::string &text, std::string_view part)
{
	return text.contains(part);
}

} // namespace

TEST_SUITE_BEGIN("transport TLS" * doctest::skip(is_under_tsan));

TEST_CASE("the cluster listener speaks TLS 1.3 and nothing older, also with a certificate")
{
	const Node node;
	const std::string newest = s_client(node, certificate_of(node) + "-tls1_3");
	CHECK(has(newest, "New, TLSv1.3"));
	CHECK(has(newest, "Verify return code: 0 (ok)"));
	const std::string older = s_client(node, certificate_of(node) + "-tls1_2");
	CHECK(has(older, "Cipher is (NONE)"));
	CHECK(has(older, "no peer certificate available"));
}

TEST_CASE("the handshake rejects a client without a certificate, and one with that of another CA")
{
	const Node node;
	const crypto::Issued stranger = crypto::create_ca("Another CA", ten_minutes()).value();
	const Node other{{.self = 2, .ca = &stranger}};
	// gRPC closes without an alert. A listener that had accepted the client would have sent HTTP/2
	// frames.
	const std::string_view stream_zero("\0\0\0\0", 4); // in each of the first frames of HTTP/2
	for (const std::string &certificate : {std::string(), certificate_of(other)}) {
		const std::string refused = s_client(node, certificate + "-tls1_3 -ign_eof");
		CHECK(has(refused, "unexpected eof while reading"));
		CHECK_FALSE(has(refused, stream_zero));
	}
}

TEST_CASE("other services answer on the same listener, also after its certificate was renewed")
{
	std::string caller;
	const auto service = make_certificate_service([&](const std::string &pem, const std::string &csr) {
		caller = pem;
		return Result<RenewedCertificate>(RenewedCertificate{"for " + csr, "ca"});
	});
	Node a{{.self = 1}};
	Node b{{.self = 2, .services = {service}}};
	connect(a, 1, b, 2);
	for (int renewals = 0; renewals < 2; renewals++) {
		Result<RenewedCertificate> renewed;
		// The first call after a renewal may meet the listener that is closing.
		REQUIRE(a.eventually([&] {
			renewed = call_renewal(a.link().channel_to(2), "a request");
			return renewed.has_value();
		}));
		CHECK(renewed->certificate_pem == "for a request");
		CHECK(SystemFiles().read(a.path("node.crt")) == caller);
		b.write_identity();
		REQUIRE(b.link().reload());
	}
	CHECK(a.link().channel_to(3) == nullptr);
}

TEST_CASE("a listener without the ban on older TLS does not start")
{
	Node node;
	TransportOptions options = node.options();
	options.bind.port = 0;
	options.staging_directory = node.path("other");
	// NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads it meanwhile
	REQUIRE(unsetenv("GRPC_SSL_CIPHER_SUITES") == 0);
	const auto started = Transport::start(options, {});
	allow_only_tls_1_3();
	REQUIRE(!started);
	CHECK(started.error().kind == ErrorKind::internal);
}

TEST_SUITE_END();
