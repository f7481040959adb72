// Tests how a start creates, keeps and repairs the files in http-tls/.
#include "api/certificates/tls_fixture.h"

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::api;

TEST_CASE("a first start makes a CA and a leaf that verifies through ca.crt only")
{
	Site site;
	const auto material = site.prepare();
	REQUIRE(material);
	CHECK(material->certificate_path == site.path("node.crt"));
	CHECK(material->key_path == site.path("node.key"));
	CHECK(material->ca_path == site.path("ca.crt"));
	CHECK(site.mode("node.crt") == 0644);
	CHECK(site.mode("node.key") == 0600);
	CHECK(site.mode("ca.crt") == 0644);
	CHECK(site.content("node.key").starts_with("-----BEGIN PRIVATE KEY-----"));
	CHECK(site.verifies("-verify_ip 192.0.2.7"));
	CHECK(site.verifies("-verify_hostname fw.example.net"));
	CHECK_FALSE(site.verifies("-verify_ip 192.0.2.8"));
	CHECK_FALSE(std::filesystem::exists(site.path("ca.key")));
	for (const auto &entry : std::filesystem::directory_iterator(site.options.directory))
		CHECK(entry.path().extension() != ".new");
}

TEST_CASE("each name appears once in the certificate, in the order of the configuration")
{
	Site site;
	REQUIRE(site.prepare());
	const std::string shown = site.shown_names();
	CHECK_MESSAGE(shown.contains(" IP Address:192.0.2.7, DNS:fw.example.net\n"), shown);
}

TEST_CASE("the CA key is sealed in the store, and never saved in plaintext")
{
	Site site;
	REQUIRE(site.prepare());
	CHECK(site.store->get("http/ca/cert").value()->value == site.content("ca.crt"));
	const auto der = crypto::unseal(sealing, site.store->get("http/ca/envelope").value()->value);
	REQUIRE(der);
	CHECK(crypto::check_ca_pair(site.content("ca.crt"), crypto::key_pem_of_der(*der).value()));
	const auto records = site.store->list("");
	for (const auto &record : *records)
		CHECK(!record.value.contains(*der));
}

TEST_CASE("a second start only fixes the mode of the key and applies changed names")
{
	Site site;
	site.options.names = {"FW.example.net", "2001:DB8::7"};
	REQUIRE(site.prepare());
	const std::string certificate = site.content("node.crt"), key = site.content("node.key");
	chmod(site.path("node.key").c_str(), 0644);
	site.options.names = {"2001:db8:0::7", "fw.example.net"};
	REQUIRE(site.prepare());
	CHECK(site.content("node.crt") == certificate);
	CHECK(site.content("node.key") == key);
	CHECK(site.mode("node.key") == 0600);
	site.options.names = {"198.51.100.1"};
	REQUIRE(site.prepare());
	CHECK(site.verifies("-verify_ip 198.51.100.1"));
	CHECK(site.content("node.key") == key);
}

TEST_CASE("a lost ca.crt is restored from the store")
{
	Site site;
	REQUIRE(site.prepare());
	const std::string ca = site.content("ca.crt");
	std::filesystem::remove(site.path("ca.crt"));
	REQUIRE(site.prepare());
	CHECK(site.content("ca.crt") == ca);
	CHECK(site.mode("ca.crt") == 0644);
}

TEST_CASE("a node that joins a cluster gets a leaf from its CA, also after an interrupted start")
{
	Site site, cluster;
	REQUIRE(site.prepare());
	REQUIRE(cluster.prepare());
	const auto join = [&] { return prepare_tls(site.options, *cluster.store, sealing); };
	const std::string certificate = site.content("node.crt");
	std::filesystem::create_directory(site.path("node.crt.new")); // makes the write fail
	REQUIRE(join());
	CHECK(site.content("node.crt") == certificate); // the old one serves meanwhile
	std::filesystem::remove(site.path("node.crt.new"));
	std::filesystem::create_directory(site.path("ca.crt.new"));
	REQUIRE(join());
	CHECK(site.content("node.crt") != certificate);
	std::filesystem::remove(site.path("ca.crt.new"));
	REQUIRE(join());
	CHECK(site.content("ca.crt") == cluster.content("ca.crt"));
	CHECK(site.verifies("-verify_ip 192.0.2.7"));
}

TEST_CASE("an operator's own leaf stays when the node joins a cluster with another CA")
{
	Site site, cluster;
	REQUIRE(cluster.prepare());
	const auto ca = make_ca(site, "theirs");
	const std::string key = crypto::generate_private_key(crypto::KeyType::p256);
	const std::string leaf = site.sign_elsewhere(ca, key, 30);
	site.write("ca.crt", ca.certificate_pem);
	site.write("node.crt", leaf);
	site.write("node.key", key);
	REQUIRE(prepare_tls(site.options, *cluster.store, sealing));
	CHECK(site.content("node.crt") == leaf);
	CHECK(site.content("node.key") == key);
	CHECK(site.content("ca.crt") == ca.certificate_pem);
}

TEST_CASE("a key without a certificate gets one, a certificate without its key is renamed; the CA stays")
{
	for (const std::string lost : {"node.crt", "node.key"}) {
		CAPTURE(lost);
		Site site;
		REQUIRE(site.prepare());
		const std::string ca = site.content("ca.crt"), certificate = site.content("node.crt"),
				  key = site.content("node.key");
		std::filesystem::remove(site.path(lost));
		REQUIRE(site.prepare());
		CHECK((site.content("node.key") == key) == (lost == "node.crt"));
		CHECK(site.content("node.crt") != certificate);
		CHECK(site.content("node.crt.orphan") == (lost == "node.key" ? certificate : ""));
		CHECK(site.content("ca.crt") == ca);
		CHECK(site.verifies());
		CHECK(site.mode("node.key") == 0600);
	}
}

TEST_CASE("an empty or truncated file is recreated with the same CA")
{
	for (const std::string name : {"node.crt", "node.key", "ca.crt"})
		for (const bool is_half : {false, true}) {
			CAPTURE(name);
			CAPTURE(is_half);
			Site site;
			REQUIRE(site.prepare());
			const std::string ca = site.content("ca.crt"), whole = site.content(name);
			site.write(name, is_half ? whole.substr(0, whole.size() / 2) : "");
			REQUIRE(site.prepare());
			CHECK(site.content("ca.crt") == ca);
			CHECK(site.verifies("-verify_ip 192.0.2.7"));
			CHECK(site.mode("node.key") == 0600);
		}
}

TEST_CASE("a truncated certificate at a configured path is left for the operator to fix")
{
	Site site, other;
	REQUIRE(other.prepare());
	site.options.certificate_path = other.path("node.crt");
	site.options.key_path = other.path("node.key");
	other.write("node.crt", "-----BEGIN CERTIFICATE-----\nMIIB");
	const auto refused = site.prepare();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what == "http tls: " + other.path("node.crt") +
					      ": empty or cut off: put the whole file there, or remove it");
	CHECK(other.content("node.crt") == "-----BEGIN CERTIFICATE-----\nMIIB");
}

TEST_CASE("a CA of the Rust implementation is imported with a DER or PEM key, and its file is unchanged")
{
	for (const bool is_pem : {false, true}) {
		CAPTURE(is_pem);
		Site site;
		const auto ca = make_ca(site, "rcgen self signed cert");
		const std::string key = is_pem ? ca.key_pem : crypto::key_der_of_pem(ca.key_pem).value();
		site.write("ca.crt", ca.certificate_pem);
		site.write("ca.key", key);
		REQUIRE(site.prepare());
		CHECK(site.content("ca.crt") == ca.certificate_pem);
		CHECK(site.content("ca.key") == key);
		CHECK(site.store->get("http/ca/cert").value()->value == ca.certificate_pem);
		CHECK(site.verifies("-verify_ip 192.0.2.7"));
	}
}

TEST_CASE("a drop-in directory with a leaf is used as it is, and its CA is imported")
{
	Site site;
	const auto ca = make_ca(site, "theirs");
	const auto leaf = crypto::issue_server_certificate(
		ca, "leaf", {"192.0.2.9"}, {site.options.now_s - 60, site.options.now_s + 60});
	site.write("ca.crt", ca.certificate_pem);
	site.write("ca.key", crypto::key_der_of_pem(ca.key_pem).value());
	site.write("node.crt", leaf->certificate_pem);
	site.write("node.key", leaf->key_pem);
	REQUIRE(site.prepare());
	CHECK(site.content("node.crt") == leaf->certificate_pem);
	CHECK(site.has_stored_ca());
}

TEST_CASE("a leaf with a foreign ca.crt and no CA key is still used")
{
	Site site;
	const auto ca = make_ca(site, "theirs");
	const auto leaf = crypto::issue_server_certificate(
		ca, "leaf", {"192.0.2.9"}, {site.options.now_s - 60, site.options.now_s + 60});
	site.write("ca.crt", ca.certificate_pem);
	site.write("node.crt", leaf->certificate_pem);
	site.write("node.key", leaf->key_pem);
	CHECK(site.prepare());
	CHECK_FALSE(site.has_stored_ca());
	CHECK(site.content("ca.crt") == ca.certificate_pem);
}

TEST_CASE("without a leaf, an incomplete or mismatched CA fails the start")
{
	const auto refusal = [](const auto &write) {
		Site site;
		write(site);
		const auto prepared = site.prepare();
		REQUIRE_FALSE(prepared);
		CHECK_FALSE(site.has_stored_ca());
		CHECK_FALSE(std::filesystem::exists(site.path("node.crt")));
		return prepared.error().what;
	};
	const std::string mismatch = "http tls: ca cert/key mismatch: ";
	CHECK(refusal([](Site &site) {
		      site.write("ca.crt", make_ca(site, "one").certificate_pem);
	      }).starts_with(mismatch));
	CHECK(refusal([](Site &site) {
		      site.write("ca.key", make_ca(site, "one").key_pem);
	      }).starts_with(mismatch));
	CHECK(refusal([](Site &site) {
		      site.write("ca.crt", make_ca(site, "one").certificate_pem);
		      site.write("ca.key", make_ca(site, "two").key_pem);
	      }).starts_with(mismatch));
	CHECK(refusal([](Site &site) {
		      site.write("ca.crt", make_ca(site, "one").certificate_pem);
		      site.write("ca.key", "no key");
	      }).contains("ca.key: private key: DER: "));
}

TEST_CASE("with another secret.key no leaf is issued, and the error names the record")
{
	Site site;
	REQUIRE(site.prepare());
	std::filesystem::remove(site.path("node.crt"));
	std::filesystem::remove(site.path("node.key"));
	const auto prepared = prepare_tls(site.options, *site.store, {"local-v1", std::string(32, 'x')});
	REQUIRE_FALSE(prepared);
	CHECK(prepared.error().kind == ErrorKind::corrupt);
	CHECK(prepared.error().what.starts_with("http tls: record http/ca/envelope: sealed secret: "));
}

TEST_CASE("paths of the configuration are used, a certificate without any name is refused")
{
	Site site;
	site.options.certificate_path = site.path("own.crt");
	site.options.key_path = site.path("own.key");
	const auto material = site.prepare();
	REQUIRE(material);
	CHECK(material->certificate_path == site.path("own.crt"));
	CHECK(std::filesystem::exists(site.path("own.key")));
	CHECK_FALSE(std::filesystem::exists(site.path("node.crt")));
	Site nameless;
	nameless.options.names = {" "};
	CHECK(nameless.prepare().error().what ==
	      "http tls: no address or name for the certificate: set http.tls_san");
}
