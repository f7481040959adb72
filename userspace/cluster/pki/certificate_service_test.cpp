// Tests renewal over mutual TLS, as on the cluster listener.
#include "cluster/pki/certificate_service.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/pki/certificate_names.h"
#include "cluster/pki/test_sanitizers.h"

#include <grpcpp/grpcpp.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

constexpr std::int64_t seconds_later = 1000;

// gRPC validates certificates against the real clock.
std::int64_t real_now_ms()
{
	return std::chrono::duration_cast<std::chrono::milliseconds>(
		       std::chrono::system_clock::now().time_since_epoch())
		.count();
}

// The seed's listener, and a member that is connected to it.
struct Connected {
	TestCluster cluster{real_now_ms()};
	Joiner joiner = TestCluster::joiner();
	Enrolment enrolment;
	std::shared_ptr<grpc::Service> service;
	std::unique_ptr<grpc::Server> server;
	std::shared_ptr<grpc::Channel> channel;

	Connected() : enrolment(enrol_member())
	{
		service = make_certificate_service(
			[this](const std::string &peer, const std::string &csr) { return renew(peer, csr); });
		grpc::SslServerCredentialsOptions options(
			GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
		const auto &seed = cluster.founding->tls;
		options.pem_root_certs = seed.ca_pem;
		options.pem_key_cert_pairs.push_back({seed.key_pem, seed.certificate_pem});
		grpc::ServerBuilder builder;
		int port = 0;
		builder.AddListeningPort("127.0.0.1:0", grpc::SslServerCredentials(options), &port);
		builder.RegisterService(service.get());
		server = builder.BuildAndStart();
		REQUIRE(server);
		grpc::ChannelArguments arguments;
		arguments.SetSslTargetNameOverride("192.0.2.1");
		channel = grpc::CreateCustomChannel(
			text("127.0.0.1:", port),
			grpc::SslCredentials(
				{enrolment.tls.ca_pem, enrolment.tls.key_pem, enrolment.tls.certificate_pem}),
			arguments);
	}

	Enrolment enrol_member()
	{
		const auto attempt = cluster.attempt(joiner);
		const auto answer = cluster.server->answer(attempt.request(), "s", cluster.now);
		REQUIRE(answer);
		auto enrolled = attempt.finish(joiner, *answer, cluster.now.unix_ms);
		REQUIRE(enrolled);
		cluster.activate(joiner.node_id);
		return std::move(*enrolled);
	}

	Result<RenewedCertificate> renew(std::string_view peer, std::string_view csr)
	{
		return renew_certificate(
			*cluster.records, [this] { return Result<RootKey>(cluster.founding->root); }, peer,
			csr, cluster.now.unix_ms / 1000 + seconds_later);
	}
	[[nodiscard]] std::string csr() const
	{
		return crypto::create_request(joiner.key_pem, {"192.0.2.2"}).value();
	}
};

} // namespace

TEST_SUITE_BEGIN("certificate service" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a member renews over mTLS, and the cluster knows the new serial")
{
	Connected connected;
	const auto renewed = call_renewal(connected.channel, connected.csr());
	REQUIRE(renewed);
	const auto facts = crypto::certificate_facts(renewed->certificate_pem).value();
	CHECK(connected.cluster.node(connected.joiner.node_id).serial == facts.serial);
	CHECK(renewed->ca_pem == connected.enrolment.tls.ca_pem);
	CHECK(crypto::check_signed_by(renewed->certificate_pem, renewed->ca_pem,
				      connected.cluster.now.unix_ms / 1000 + seconds_later));
}

TEST_CASE("a removed node and a peer without a certificate are refused")
{
	Connected connected;
	const auto eviction = plan_eviction(
		connected.cluster.records->records.at(node_key(connected.joiner.node_id)), "test", 1);
	REQUIRE(connected.cluster.records->write({*eviction, "test"}));
	const auto refused = call_renewal(connected.channel, connected.csr());
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::forbidden);

	grpc::ServerBuilder builder;
	int port = 0;
	builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
	builder.RegisterService(connected.service.get());
	const auto plain = builder.BuildAndStart();
	const auto bare = call_renewal(
		grpc::CreateChannel(text("127.0.0.1:", port), grpc::InsecureChannelCredentials()),
		connected.csr());
	REQUIRE_FALSE(bare);
	CHECK(bare.error().kind == ErrorKind::unauthenticated);
}

TEST_CASE("a voter with an expired certificate issues its own, unless its store says it was removed")
{
	TestCluster cluster;
	const auto root_key = [&] { return Result<RootKey>(cluster.founding->root); };
	const auto &tls = cluster.founding->tls;
	const std::string csr = crypto::create_request(tls.key_pem, {"192.0.2.1"}).value();
	const std::int64_t later_s = test_now_ms / 1000 + 100 * 86'400;
	const auto own = issue_own_certificate(*cluster.records, root_key, tls.certificate_pem, csr, later_s);
	REQUIRE(own);
	CHECK(crypto::not_after(own->certificate_pem) == later_s + own_life_s);
	CHECK(crypto::check_signed_by(own->certificate_pem, tls.ca_pem, later_s));
	CHECK(cluster.records->write_count == 0);
	// With a clock far behind, the old certificate is not yet valid. The new one must not expire earlier.
	const std::int64_t early_s = test_now_ms / 1000 - 10 * 86'400;
	const auto early =
		issue_own_certificate(*cluster.records, root_key, tls.certificate_pem, csr, early_s);
	REQUIRE(early);
	CHECK(*crypto::not_after(early->certificate_pem) == *crypto::not_after(tls.certificate_pem));
	CHECK(crypto::check_signed_by(early->certificate_pem, tls.ca_pem, early_s));

	const auto eviction =
		plan_eviction(cluster.records->records.at(node_key(cluster.seed_id)), "test", test_now_ms);
	REQUIRE(eviction);
	REQUIRE(cluster.records->write({*eviction, "test"}));
	CHECK(issue_own_certificate(*cluster.records, root_key, tls.certificate_pem, csr, later_s)
		      .error()
		      .kind == ErrorKind::forbidden);
}

TEST_CASE("a revoked serial, an unknown node and a record that changed meanwhile get no certificate")
{
	Connected connected;
	const std::string &peer = connected.enrolment.tls.certificate_pem;
	auto &records = *connected.cluster.records;
	const std::string serial = crypto::certificate_facts(peer)->serial;

	records.before_write = [&] { records.records[node_key(connected.joiner.node_id)].revision++; };
	CHECK(connected.renew(peer, connected.csr()).error().kind == ErrorKind::unavailable);
	records.records[text(key::revoked, serial)] = {text(key::revoked, serial), "{}", 1, 1, 1};
	CHECK(connected.renew(peer, connected.csr()).error().kind == ErrorKind::forbidden);
	records.records.erase(node_key(connected.joiner.node_id));
	CHECK(connected.renew(peer, connected.csr()).error().kind == ErrorKind::not_found);
	CHECK_FALSE(connected.renew("no certificate", connected.csr()));
}

TEST_SUITE_END();
