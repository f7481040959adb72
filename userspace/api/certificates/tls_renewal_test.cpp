// Tests certificate renewal over years and with wrong clocks. The appliance's time is injected, and its
// clients (openssl and curl) use the real time.
#include "api/certificates/tls_fixture.h"

#include "api/certificates/ca_records.h"
#include "api/certificates/tls_dates.h"
#include "api/http/server_fixture.h"

#include <mutex>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

constexpr std::int64_t empty_battery_s = 946'684'860; // in 2000
constexpr std::int64_t year_s = 365 * day_s;

crypto::Validity validity_of(const std::string &pem)
{
	return crypto::certificate_facts(pem).value().leaf.validity;
}

// Installs a CA and a leaf of 20 years, as the first release created them at `made_s`.
crypto::Issued install_earlier(Site &site, std::int64_t made_s)
{
	const auto ca = crypto::create_ca("Neuwerk API CA 0a1b2c3d", {made_s - day_s, made_s + 20 * year_s});
	REQUIRE(ca);
	const auto leaf = crypto::issue_server_certificate(*ca, "neuwerk", {"192.0.2.7", "fw.example.net"},
							   {made_s - day_s, made_s + 20 * year_s});
	REQUIRE(leaf);
	site.write("ca.crt", ca->certificate_pem);
	site.write("node.crt", leaf->certificate_pem);
	site.write("node.key", leaf->key_pem);
	REQUIRE(site.store->write({*ca_records(http_ca, *ca, sealing), "neuwerkd"}));
	return *ca;
}

} // namespace

TEST_CASE("a running server renews a leaf with a third of its lifetime left, and keeps the key")
{
	Site site;
	REQUIRE(site.prepare());
	const std::string ca = site.content("ca.crt"), key = site.content("node.key");
	for (int renewals = 0; renewals < 3; renewals++) {
		const std::string before = site.content("node.crt");
		const auto validity = validity_of(before);
		CHECK(validity.until_s - validity.from_s <= 825 * day_s);
		site.options.now_s = validity.until_s - 32 * day_s;
		REQUIRE(site.renew());
		CHECK(site.content("node.crt") == before);
		site.options.now_s = validity.until_s - 30 * day_s;
		REQUIRE(site.renew());
		CHECK(site.content("node.crt") != before);
		CHECK(site.verifies("-verify_ip 192.0.2.7 -attime " + std::to_string(site.options.now_s)));
	}
	CHECK(site.content("ca.crt") == ca);
	CHECK(site.content("node.key") == key);
}

TEST_CASE("the release's certificates of 20 years are renewed under the CA that clients trust")
{
	Site site;
	const auto ca = install_earlier(site, site.options.now_s - year_s);
	REQUIRE(site.prepare());
	const auto validity = validity_of(site.content("node.crt"));
	CHECK(validity.until_s - validity.from_s <= 825 * day_s);
	CHECK(site.content("ca.crt") == ca.certificate_pem);
	CHECK(site.verifies("-verify_hostname fw.example.net"));

	// This leaf's serial number does not mark it as generated.
	const std::string key = site.content("node.key"), old = site.sign_elsewhere(ca, key, 20 * 365 + 1);
	CHECK(is_own_leaf(old));
	site.write("node.crt", old);
	REQUIRE(site.prepare());
	CHECK(site.content("node.crt") != old);
}

TEST_CASE("a CA from a first boot in 2000 is reissued with valid dates and the same name and key")
{
	Site site;
	const auto ca = install_earlier(site, empty_battery_s);
	CHECK_FALSE(site.verifies());
	REQUIRE(site.prepare());
	CHECK(site.verifies("-verify_ip 192.0.2.7"));
	CHECK(validity_of(site.content("ca.crt")).until_s == crypto::for_ever.until_s);
	const auto now = crypto::certificate_facts(site.content("ca.crt")).value();
	const auto before = crypto::certificate_facts(ca.certificate_pem).value();
	CHECK(now.public_key == before.public_key);
	CHECK(now.leaf.common_name == before.leaf.common_name);
	// A client that trusts the old file and ignores its dates keeps working.
	site.write("ca.crt", ca.certificate_pem);
	CHECK(site.verifies("-no_check_time"));
}

TEST_CASE("an operator's certificate is never replaced, even if it expires or resembles a generated one")
{
	Site site;
	REQUIRE(site.prepare());
	const auto theirs = make_ca(site, "theirs");
	const std::string key = site.content("node.key"); // the operator's CA certifies the generated key
	for (const int days : {1, 90, 92, 365}) {
		const std::string leaf = site.sign_elsewhere(theirs, key, days);
		site.write("node.crt", leaf);
		for (const std::int64_t later_s : {std::int64_t{0}, 2 * day_s, 2 * year_s}) {
			site.options.now_s = std::time(nullptr) + later_s;
			REQUIRE(site.renew());
			REQUIRE(site.prepare());
			CHECK(site.content("node.crt") == leaf);
		}
	}
	// The operator is about to install another certificate.
	std::filesystem::remove(site.path("node.crt"));
	REQUIRE(site.renew());
	CHECK(site.content("node.crt").empty());
	CHECK(site.content("node.key") == key);
}

TEST_CASE("a leaf stays in use while its CA is unreadable, and the error is reported")
{
	Site site;
	REQUIRE(site.prepare());
	const std::string leaf = site.content("node.crt");
	site.options.now_s += 80 * day_s;
	const crypto::SealingKey other{"local-v1", std::string(32, 'x')};
	const auto failed = renew_tls(site.options, *site.store, other);
	REQUIRE_FALSE(failed);
	CHECK(failed.error().what.starts_with("http tls: record http/ca/envelope: "));
	CHECK(prepare_tls(site.options, *site.store, other));
	CHECK(site.content("node.crt") == leaf);
}

TEST_CASE("a CA whose key is lost is kept until its leaf expires, and is then replaced")
{
	Site site, fresh;
	REQUIRE(site.prepare());
	const std::string ca = site.content("ca.crt");
	const auto renew = [&] { return renew_tls(site.options, *fresh.store, sealing); };
	CHECK(renew());
	site.options.now_s += 89 * day_s;
	CHECK_FALSE(renew());
	CHECK(site.content("ca.crt") == ca);
	site.options.now_s += 2 * day_s;
	CHECK(renew());
	CHECK(site.content("ca.crt") != ca);
	CHECK(site.verifies("-verify_ip 192.0.2.7 -attime " + std::to_string(site.options.now_s)));
}

TEST_CASE("after a first boot in 2000 curl is answered, and again once the clock is right, without a restart")
{
	Site site;
	std::atomic<std::int64_t> now_s = empty_battery_s;
	site.options.names = {"127.0.0.1"};
	site.options.now_s = now_s;
	REQUIRE(site.prepare());
	std::atomic<int> looks = 0; // outlives the server that counts
	// A renewal between the two files of an installation would issue a certificate for the new key.
	std::mutex installing;
	ServerFixture bench;
	bench.options.certificate_path = site.path("node.crt");
	bench.options.key_path = site.path("node.key");
	bench.options.limits.certificate = std::chrono::milliseconds(5);
	bench.options.renew_certificate = [&] {
		TlsOptions options = site.options;
		options.now_s = now_s;
		looks++;
		const std::lock_guard lock(installing);
		return renew_tls(options, *site.store, sealing);
	};
	bench.start();
	const auto curl = [&] {
		const std::string command = "curl -sS --noproxy '*' --max-time 20 --cacert " +
					    site.path("ca.crt") +
					    " https://127.0.0.1:" + std::to_string(bench.server->port()) +
					    "/api/v1/quick >/dev/null";
		return std::system(command.c_str()) == 0;
	};
	const auto await = [](const auto &holds) {
		for (int i = 0; i < 4000 && !holds(); i++)
			std::this_thread::sleep_for(std::chrono::milliseconds(5));
		CHECK(holds());
	};
	const std::string first = site.content("node.crt");
	if (std::time(nullptr) < validity_of(first).until_s)
		CHECK(curl());
	TestClient open = bench.client();
	now_s = std::time(nullptr);
	await([&] { return site.content("node.crt") != first; });
	const int seen = looks;
	await([&] { return looks > seen + 1; }); // the check that renewed it has also loaded it
	CHECK(validity_of(site.content("node.crt")).until_s > now_s + 80 * day_s);
	CHECK(curl());
	CHECK(open.ask(get("/api/v1/quick")).status == 200); // the open connection survives

	// An installed certificate is loaded too, but an invalid file is not.
	bench.issue("installed");
	std::unique_lock installation(installing);
	std::filesystem::copy_file(bench.directory / "node.key", site.path("node.key"),
				   std::filesystem::copy_options::overwrite_existing);
	std::filesystem::copy_file(bench.directory / "node.crt", site.path("node.crt"),
				   std::filesystem::copy_options::overwrite_existing);
	installation.unlock();
	const auto subject = [&] {
		TestClient client = bench.client();
		X509 *certificate = SSL_get1_peer_certificate(client.tls());
		char text[200];
		X509_NAME_oneline(X509_get_subject_name(certificate), text, sizeof(text));
		X509_free(certificate);
		return std::string(text);
	};
	await([&] { return subject() == "/CN=installed"; });
	site.write("node.crt", "no certificate");
	const int before = looks;
	await([&] { return looks > before + 2; });
	CHECK(subject() == "/CN=installed");
}
