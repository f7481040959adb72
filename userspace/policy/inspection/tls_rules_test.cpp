// Tests the rules in mode metadata, with certificates that are made for each case.
#include "policy/inspection/test_policy.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

namespace neuwerk::inspection::test {

namespace {

using Handshake = Server::Handshake;

constexpr std::int64_t now_s = 1'800'000'000, day_s = 86'400;

struct Certificate {
	std::shared_ptr<EVP_PKEY> key{EVP_EC_gen("P-256"), EVP_PKEY_free};
	std::shared_ptr<X509> x509{X509_new(), X509_free};

	// Self-signed without an issuer.
	Certificate(const char *name, const Certificate *issuer, int extension, const char *value,
		    const EVP_MD *digest = EVP_sha256())
	{
		X509_set_version(x509.get(), X509_VERSION_3);
		X509_NAME *subject = X509_get_subject_name(x509.get());
		for (const auto &[field, content] : {std::pair("O", "Acme"), {"CN", name}})
			X509_NAME_add_entry_by_txt(subject, field, MBSTRING_UTF8,
						   reinterpret_cast<const unsigned char *>(content), -1, -1,
						   0);
		issuer = issuer ? issuer : this;
		X509_set_issuer_name(x509.get(), X509_get_subject_name(issuer->x509.get()));
		ASN1_TIME_set(X509_getm_notBefore(x509.get()), now_s - day_s);
		ASN1_TIME_set(X509_getm_notAfter(x509.get()), now_s + day_s);
		X509_set_pubkey(x509.get(), key.get());
		X509_EXTENSION *added = X509V3_EXT_conf_nid(nullptr, nullptr, extension, value);
		X509_add_ext(x509.get(), added, -1);
		X509_EXTENSION_free(added);
		REQUIRE(X509_sign(x509.get(), issuer->key.get(), digest) > 0);
	}

	[[nodiscard]] std::string encoded(int (*write)(BIO *, const X509 *)) const
	{
		const std::shared_ptr<BIO> output(BIO_new(BIO_s_mem()), BIO_free);
		write(output.get(), x509.get());
		char *bytes = nullptr;
		const long size = BIO_get_mem_data(output.get(), &bytes);
		return {bytes, static_cast<std::size_t>(size)};
	}
	[[nodiscard]] std::string der() const
	{
		return encoded(i2d_X509_bio);
	}
	[[nodiscard]] std::string anchor_key() const
	{
		std::string line;
		for (const char letter : encoded(PEM_write_bio_X509))
			line += letter == '\n' ? "\\n" : std::string(1, letter);
		return "trust_anchors_pem: [\"" + line + "\"]";
	}
};

struct Chain {
	Certificate root{"root", nullptr, NID_basic_constraints, "critical,CA:TRUE"};
	Certificate middle{"middle", &root, NID_basic_constraints, "critical,CA:TRUE"};
	Certificate leaf{"A.test", &middle, NID_subject_alt_name, "DNS:a.test,DNS:www.a.test"};
	Server server{Handshake::visible, *ServerCertificate::read(std::vector{leaf.der(), middle.der()}),
		      now_s};

	[[nodiscard]] std::string connect(const std::string &tls, const std::string &more = "") const
	{
		const Selection selection =
			select({"{id: r, action: allow" + more + ", match: {tls: {" + tls + "}}}",
				"{id: rest, action: deny, match: {}}"},
			       Protocol::tls, "a.test", "deny", 443,
			       TrustAnchors::of_pem(std::vector{root.encoded(PEM_write_bio_X509)}));
		return summary(selection, selection.evaluate(server));
	}
};

} // namespace

TEST_CASE("a server name rule matches only TLS with that name")
{
	const auto connect = [](std::string_view action, Protocol protocol, const std::string &name) {
		const Selection selection =
			select({text("{id: r, action: ", action,
				     ", match: {tls: {sni: {exact: [A.test., b.test], regex: '^a'}}}}")},
			       protocol, name, action == "allow" ? "deny" : "allow");
		return summary(selection, selection.evaluate());
	};
	CHECK(connect("allow", Protocol::tls, "a.test") == "allow g/r");
	for (const char *name : {"b.test", "aa.test", ""})
		CHECK(connect("allow", Protocol::tls, name) == "deny g policy");
	for (const Protocol protocol : {Protocol::http, Protocol::other, Protocol::unreadable})
		CHECK(connect("allow", protocol, "a.test") == "deny g policy");
	CHECK(connect("deny", Protocol::tls, "a.test") == "deny g/r policy");
	CHECK(connect("deny", Protocol::tls, "c.test") == "allow g");
	CHECK(connect("deny", Protocol::unreadable, "") == "deny g/r unreadable_handshake");
}

TEST_CASE_FIXTURE(Chain, "a valid certificate that does not match goes on to the next rule")
{
	for (const std::string tls :
	     {"server_san: [www.a.test]", "server_cn: '^a[.]test$'", "server_dn: 'O=Acme, CN=A.test'"})
		CHECK_MESSAGE(connect(tls) == "allow g/r", tls);
	for (const std::string tls : {"server_san: [b.test]", "server_cn: [www.a.test]",
				      "server_dn: CN=A.test", "sni: [b.test], server_san: [a.test]"})
		CHECK_MESSAGE(connect(tls) == "deny g/rest policy", tls);
	CHECK(connect("fingerprint_sha256: ['" + server.certificate->fingerprint_sha256 + "']") ==
	      "allow g/r");
	CHECK(connect("fingerprint_sha256: ['" + std::string(64, 'a') + "']") == "deny g/rest policy");
}

TEST_CASE_FIXTURE(Chain, "an invalid certificate is denied by the rule that needs it")
{
	const std::string san = "server_san: [a.test]", denied = "deny g/r bad_certificate";
	CHECK(connect(root.anchor_key()) == "allow g/r");
	CHECK(connect(middle.anchor_key()) == "allow g/r");
	CHECK(connect(Certificate("other", nullptr, NID_basic_constraints, "CA:TRUE").anchor_key()) ==
	      denied);
	SUBCASE("it has expired")
	{
		server.now_s += 2 * day_s;
	}
	SUBCASE("the chain is incomplete")
	{
		server.certificate = *ServerCertificate::read(std::vector{leaf.der()});
	}
	SUBCASE("its issuer is no CA")
	{
		const Certificate forged("a.test", &leaf, NID_subject_alt_name, "DNS:a.test");
		server.certificate =
			*ServerCertificate::read(std::vector{forged.der(), leaf.der(), middle.der()});
	}
	SUBCASE("it is signed with SHA-1")
	{
		server.certificate = *ServerCertificate::read(std::vector{
			Certificate("a", &root, NID_subject_alt_name, "DNS:a.test", EVP_sha1()).der()});
	}
	SUBCASE("it is for clients only")
	{
		server.certificate = *ServerCertificate::read(
			std::vector{Certificate("a", &root, NID_ext_key_usage, "clientAuth").der()});
	}
	SUBCASE("it is malformed")
	{
		CHECK_FALSE(ServerCertificate::read(std::vector<std::string>{"x"}));
		server.certificate = nullptr;
	}
	CHECK(connect(san) == denied);
	CHECK(connect(san, ", mode: audit") == "allow g/r bad_certificate");
}

TEST_CASE_FIXTURE(Chain, "a comma in a name does not pose as a further attribute")
{
	const Certificate odd("a,OU=x", &root, NID_subject_alt_name, "DNS:a.test");
	server.certificate = *ServerCertificate::read(std::vector{odd.der()});
	CHECK(connect("server_dn: 'O=Acme,CN=a,OU=x'") == "deny g/rest policy");
	CHECK(connect("server_dn: 'O=Acme,CN=a\\,OU=x'") == "allow g/r");
}

TEST_CASE_FIXTURE(Chain, "tls13_uninspectable decides when the certificate is hidden")
{
	const std::string other = "server_san: [b.test], tls13_uninspectable: ";
	server.handshake = Handshake::unseen;
	CHECK(connect(other + "allow") == "needs_certificate g/r");
	server.handshake = Handshake::hidden;
	CHECK(connect("server_san: [a.test]") == "deny g/r certificate_hidden");
	CHECK(connect(other + "allow") == "allow g/r");
	CHECK(connect("sni: [b.test], " + other + "allow") == "deny g/rest policy");
	CHECK(connect(other + "probe") == "needs_probe g/r");
	server.handshake = Handshake::probed;
	CHECK(connect(other + "probe") == "deny g/rest policy");
	CHECK(connect("server_san: [a.test], tls13_uninspectable: probe") == "allow g/r");
	CHECK(connect("server_san: [a.test]") == "deny g/r certificate_hidden");
	server.certificate = nullptr;
	CHECK(connect(other + "probe") == "deny g/r probe_failed");
}

TEST_CASE("without a policy every connection is denied")
{
	CHECK(Selection().evaluate().step == Verdict::Step::deny);
	CHECK(Selection().evaluate({}, {"GET", "a.test", "/"}).reason == Reason::no_policy);
}

} // namespace neuwerk::inspection::test
