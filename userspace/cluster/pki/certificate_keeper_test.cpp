// Tests renewal times, backoff after failures, and the verification of new certificates, with fake clocks.
#include "cluster/pki/certificate_keeper.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/pki/certificate_renewal.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

// The first node of a cluster, which renews from its own store.
struct Seed {
	TestCluster cluster;
	std::int64_t now_s = test_now_ms / 1000;
	Instant now = Instant{} + std::chrono::hours(1);
	std::int64_t life_s = node_certificate_life_s;
	int asked = 0;
	std::optional<Error> failing;
	std::optional<RenewedCertificate> instead;
	std::vector<TlsFiles> used;
	std::unique_ptr<CertificateKeeper> keeper = make();

	std::unique_ptr<CertificateKeeper> make()
	{
		auto made = CertificateKeeper::make(
			cluster.founding->tls,
			{.ask = [this](const TlsFiles &tls, const std::string &csr) { return ask(tls, csr); },
			 .use = [this](const TlsFiles &tls) -> Result<> {
				 used.push_back(tls);
				 return {};
			 },
			 .now_s = [this] { return now_s; }});
		REQUIRE(made);
		return std::move(*made);
	}
	Result<RenewedCertificate> ask(const TlsFiles &tls, const std::string &csr)
	{
		asked++;
		if (failing)
			return std::unexpected(*failing);
		if (instead)
			return *instead;
		return renew_certificate(
			*cluster.records, [this] { return Result<RootKey>(cluster.founding->root); },
			tls.certificate_pem, csr, now_s, life_s);
	}
	void look_after(std::int64_t seconds)
	{
		now_s += seconds;
		now += std::chrono::seconds(seconds);
		keeper->look(now);
	}
	[[nodiscard]] std::int64_t due_s() const
	{
		return renewal_due_s(
			crypto::certificate_facts(cluster.founding->tls.certificate_pem).value());
	}
};

} // namespace

TEST_CASE("a certificate is renewed when it is due, not before, and with the same key")
{
	Seed seed;
	const std::int64_t first_end_s = seed.keeper->ends_s();
	seed.now_s = seed.due_s() - 1;
	seed.keeper->look(seed.now);
	CHECK(seed.asked == 0);
	seed.now_s++;
	seed.keeper->look(seed.now);
	REQUIRE(seed.used.size() == 1);
	CHECK(seed.used[0].key_pem == seed.cluster.founding->tls.key_pem);
	CHECK(seed.keeper->ends_s() > first_end_s);
	seed.keeper->look(seed.now + std::chrono::hours(1));
	CHECK(seed.asked == 1);
	// The next one is asked for with the new certificate.
	seed.now_s = seed.keeper->ends_s();
	seed.keeper->look(seed.now + std::chrono::hours(2));
	CHECK(seed.used.size() == 2);
}

TEST_CASE("what fails is tried again after pauses that double up to their bound")
{
	Seed seed;
	seed.now_s = seed.due_s();
	seed.failing = Error{ErrorKind::unavailable, "no leader"};
	Duration expected = renewal_first_pause;
	seed.keeper->look(seed.now);
	for (int attempt = 1; attempt < 10; attempt++) {
		CHECK(seed.asked == attempt);
		seed.keeper->look(seed.now + expected - std::chrono::milliseconds(1));
		CHECK(seed.asked == attempt);
		seed.now += expected;
		seed.keeper->look(seed.now);
		expected = std::min(2 * expected, renewal_longest_pause);
	}
	CHECK(expected == renewal_longest_pause);
	seed.failing.reset();
	seed.keeper->look(seed.now + renewal_longest_pause);
	CHECK(seed.used.size() == 1);
}

TEST_CASE("a certificate that is not yet valid is renewed, with backoff if that does not help")
{
	constexpr std::int64_t year_s = std::int64_t{365} * 86'400;
	Seed seed;
	seed.now_s += year_s;
	REQUIRE(seed.keeper->renew()); // dated by a clock that was ahead
	seed.now_s -= year_s;
	seed.keeper->look(seed.now);
	CHECK(seed.asked == 2);
	seed.keeper->look(seed.now + std::chrono::hours(1));
	CHECK(seed.asked == 2);
	// It is this node's clock that is wrong: the leader's certificates stay in its future.
	seed.instead = RenewedCertificate{seed.used.back().certificate_pem, seed.used.back().ca_pem};
	seed.now_s -= year_s;
	for (int second = 1; second <= 600; second++)
		seed.keeper->look(seed.now + std::chrono::hours(2) + std::chrono::seconds(second));
	CHECK(seed.asked < 2 + 20);
}

TEST_CASE("a certificate with the shortest lifetime is renewed early, and at once for another CA")
{
	Seed seed;
	seed.life_s = 60; // each is due at once: it begins five minutes before it is issued
	REQUIRE(seed.keeper->renew());
	for (int second = 0; second < 600; second++) {
		seed.look_after(1);
		REQUIRE(seed.keeper->ends_s() - seed.now_s >= seed.life_s / 2);
	}
	CHECK(seed.asked < 30);
	for (const int asked = seed.asked; seed.asked == asked;)
		seed.look_after(1);
	const int asked = seed.asked;
	seed.keeper->hasten();
	seed.look_after(1);
	CHECK(seed.asked == asked + 1);
}

TEST_CASE("hasten() does not shorten the backoff after failures")
{
	Seed seed;
	seed.failing = Error{ErrorKind::unavailable, "no leader"};
	for (int second = 0; second < 60; second++) {
		seed.keeper->hasten();
		seed.look_after(1);
	}
	CHECK(seed.asked == 6); // after 1, 2, 4, 8, 16 and 32 s
}

TEST_CASE("an operator may renew at any time")
{
	Seed seed;
	REQUIRE(seed.keeper->renew());
	CHECK(seed.used.size() == 1);
	seed.failing = Error{ErrorKind::unavailable, "no leader"};
	CHECK(seed.keeper->renew().error().what == "no leader");
}

TEST_CASE("the recorded CAs are used, and a certificate from the outgoing CA is renewed")
{
	Seed seed;
	const std::string old_ca = seed.cluster.founding->tls.ca_pem;
	const std::string serial =
		crypto::certificate_facts(seed.cluster.founding->tls.certificate_pem).value().serial;
	const std::string new_ca =
		create_cluster_ca(crypto::random_uuid(), seed.now_s).value().certificate_pem;
	CHECK(seed.keeper->follows(old_ca, serial));
	CHECK_FALSE(seed.keeper->follows(old_ca + new_ca, serial));
	REQUIRE(seed.keeper->follow(old_ca + new_ca, serial));
	REQUIRE(seed.used.size() == 1);
	CHECK(seed.used[0].ca_pem == old_ca + new_ca);
	CHECK(seed.keeper->follows(old_ca + new_ca, serial));
	seed.keeper->look(seed.now);
	CHECK(seed.asked == 0);
	// The new one signs: the certificate in use is the old one's.
	REQUIRE(seed.keeper->follow(new_ca + old_ca, serial));
	CHECK(seed.used.size() == 2);
	CHECK_FALSE(seed.keeper->follows(new_ca + old_ca, serial));
	seed.keeper->look(seed.now);
	CHECK(seed.asked == 1);
	// The node's own certificate would become untrusted, so this change waits for the renewal.
	const std::size_t used_count = seed.used.size();
	REQUIRE(seed.keeper->follow(new_ca, serial));
	CHECK(seed.used.size() == used_count);
}

TEST_CASE("a certificate whose serial the records do not know is renewed")
{
	Seed seed;
	REQUIRE(seed.keeper->follow(seed.cluster.founding->tls.ca_pem, "another"));
	CHECK(seed.used.empty());
	seed.keeper->look(seed.now);
	CHECK(seed.used.size() == 1);
}

TEST_CASE("a certificate for another key or node, or from an unknown CA, is not used")
{
	Seed seed;
	const auto &tls = seed.cluster.founding->tls;
	const std::string ca_key = crypto::generate_private_key(crypto::KeyType::p256);
	const auto other_ca = create_cluster_ca(crypto::random_uuid(), seed.now_s);
	REQUIRE(other_ca);
	const std::string public_key = crypto::public_key_of(tls.key_pem).value();
	const std::string other_key = crypto::public_key_of(ca_key).value();
	const NodeSubject self{seed.cluster.founding->cluster_id, seed.cluster.seed_id, Role::voter};
	const NodeSubject other{seed.cluster.founding->cluster_id, crypto::random_uuid(), Role::voter};
	const auto certificate = [&](const NodeSubject &subject, const std::string &key) {
		return certify_node(*other_ca, subject, {"192.0.2.1"}, key, seed.now_s).value();
	};
	for (const auto &wrong : {
		     RenewedCertificate{certificate(self, other_key), other_ca->certificate_pem},
		     RenewedCertificate{certificate(other, public_key), other_ca->certificate_pem},
		     RenewedCertificate{certificate(self, public_key), tls.ca_pem},
		     RenewedCertificate{"no certificate", tls.ca_pem},
	     }) {
		seed.instead = wrong;
		const auto renewed = seed.keeper->renew();
		REQUIRE_FALSE(renewed);
		CHECK(renewed.error().kind == ErrorKind::corrupt);
	}
	CHECK(seed.used.empty());
	seed.instead = {certificate(self, public_key), other_ca->certificate_pem}; // a rotation is under way
	CHECK(seed.keeper->renew());
}
