// X25519, AES-GCM and HPKE against published vectors; requests and leaf certificates against the openssl
// program.
#include "base/crypto/pki.h"
#include "base/crypto/hpke.h"
#include "base/crypto/seal.h"

#include "base/temporary_directory.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <cstdio>
#include <filesystem>
#include <fstream>

using namespace neuwerk;
using namespace neuwerk::crypto;

namespace {

std::string bytes_of_hex(std::string_view hex)
{
	std::string bytes;
	for (std::size_t i = 0; i + 1 < hex.size(); i += 2)
		bytes += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
	return bytes;
}

// RFC 5915 around a scalar and its point; RFC 5480 around a point.
std::string p256_private_der(std::string_view scalar, std::string_view point)
{
	return bytes_of_hex(text("30770201010420", scalar, "a00a06082a8648ce3d030107a144034200", point));
}
std::string p256_public_der(std::string_view point)
{
	return bytes_of_hex(text("3059301306072a8648ce3d020106082a8648ce3d030107034200", point));
}

PkeyPtr public_key_of_spki(const std::string &der)
{
	const unsigned char *at = bytes_of(der);
	return PkeyPtr(d2i_PUBKEY(nullptr, &at, static_cast<long>(der.size())));
}

constexpr HpkeCipher aes_128_gcm{std::string_view("\0\1", 2), 16};
constexpr Validity year{1'800'000'000, 1'831'536'000};
const std::string uuid = "67e55044-10b1-426f-9247-bb680e5fe0c8";

Issued ca()
{
	return create_ca("test cluster", year).value();
}

Leaf leaf_of_node()
{
	return {uuid,
		"cluster",
		"voter",
		{"192.0.2.7", "2001:db8::7", "fw.example.net"},
		{"urn:neuwerk:node:" + uuid},
		year};
}

// The output of the openssl program about `content`.
std::string openssl(const std::string &arguments, std::string_view content)
{
	const TemporaryDirectory directory;
	std::ofstream(directory / "in", std::ios::binary) << content;
	FILE *pipe = popen(text("openssl ", arguments, " -in ", directory / "in", " 2>&1").c_str(), "r");
	REQUIRE(pipe != nullptr);
	std::string output;
	char chunk[4096];
	for (std::size_t count; (count = fread(chunk, 1, sizeof chunk, pipe)) > 0;)
		output.append(chunk, count);
	pclose(pipe);
	return output;
}

} // namespace

TEST_CASE("X25519 agrees with RFC 7748 section 6.1")
{
	const std::string alice =
		bytes_of_hex("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a");
	const std::string alice_public =
		bytes_of_hex("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a");
	const std::string bob =
		bytes_of_hex("5dab087e624a8a4b79e17f8b83800ee66f3bb1292618b6fd1c2f8b27ff88e0eb");
	const std::string bob_public =
		bytes_of_hex("de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f");
	const std::string shared = "4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742";

	CHECK(to_hex(agree(alice, bob_public).value()) == shared);
	CHECK(to_hex(agree(bob, alice_public).value()) == shared);
	const auto fresh = generate_agreement_key();
	CHECK(agree(fresh.private_key, alice_public).value() == agree(alice, fresh.public_key).value());
}

TEST_CASE("an X25519 key of small order or of another length is refused")
{
	const auto key = generate_agreement_key();
	for (const std::string &bad : {std::string(32, '\0'), std::string(1, '\1') + std::string(31, '\0'),
				       std::string(31, 'x'), std::string()}) {
		CAPTURE(to_hex(bad));
		const auto shared = agree(key.private_key, bad);
		REQUIRE_FALSE(shared);
		CHECK(shared.error().kind == ErrorKind::invalid_argument);
	}
}

TEST_CASE("AES-256-GCM agrees with test case 16 of its specification")
{
	const std::string key =
		bytes_of_hex("feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308");
	const std::string nonce = bytes_of_hex("cafebabefacedbaddecaf888");
	const std::string associated = bytes_of_hex("feedfacedeadbeeffeedfacedeadbeefabaddad2");
	const std::string plain = bytes_of_hex("d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318"
					       "a721c3c0c95956809532fcf0e2449a6b525"
					       "b16aedf5aa0de657ba637b39");
	const std::string sealed = aead_seal(key, nonce, associated, plain, Cipher::aes_256_gcm);
	CHECK(to_hex(sealed) == "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa8cb08e48590d"
				"bb3da7b08b1056828838"
				"c5f61e6393ba7a0abcc9f66276fc6ece0f4e1768cddf8853bb2d551b");
	CHECK(aead_open(key, nonce, associated, sealed, Cipher::aes_256_gcm) == plain);
	CHECK_FALSE(aead_open(key, nonce, "other", sealed, Cipher::aes_256_gcm));
	CHECK_FALSE(aead_open(key, nonce, associated, sealed, Cipher::chacha20_poly1305));
}

TEST_CASE("HPKE derives the keys of RFC 9180, appendices A.1.1 and A.3.1")
{
	const std::string info = bytes_of_hex("4f6465206f6e2061204772656369616e2055726e");

	const std::string x_ephemeral =
		bytes_of_hex("52c4a758a802cd8b936eceea314432798d5baf2d7e9235dc084ab1b9cfa2f736");
	const std::string x_recipient =
		bytes_of_hex("3948cfe0ad1ddb695d780e59077195da6c56506b027329794ab02bca80815c4d");
	const PkeyPtr x_key(
		EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, bytes_of(x_ephemeral), 32));
	const PkeyPtr x_peer(
		EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, bytes_of(x_recipient), 32));
	const auto x = encapsulate(x_peer.get(), x_key.get(), info, aes_128_gcm);
	REQUIRE(x);
	CHECK(to_hex(x->encapsulated) == "37fda3567bdbd628e88668c3c8d7e97d1d1253b6d4ea6d44c150f741f1bf4431");
	CHECK(to_hex(x->key) == "4531685d41d65f03dc48f6b8302c05b0");
	CHECK(to_hex(x->nonce) == "56d890e5accaaf011cff4b7d");

	const std::string point = "04a92719c6195d5085104f469a8b9814d5838ff72b60501e2c4466e5e67b325ac98536d7b6"
				  "1a1af4b78e5b7f951c0900be"
				  "863c403ce65c9bfcb9382657222d18c4";
	const auto p_key = private_key_of_der(
		p256_private_der("4995788ef4b9d6132b249ce59a77281493eb39af373d236a1fe415cb0c2d7beb", point));
	REQUIRE(p_key);
	const PkeyPtr p_peer =
		public_key_of_spki(p256_public_der("04fe8c19ce0905191ebc298a9245792531f26f0cece2460639e8bc39c"
						   "b7f706a826a779b4cf969b8a0e539c7f62fb3d30"
						   "ad6aa8f80e30f1d128aafd68a2ce72ea0"));
	const auto p = encapsulate(p_peer.get(), p_key->get(), info, aes_128_gcm);
	REQUIRE(p);
	CHECK(to_hex(p->encapsulated) == point);
	CHECK(to_hex(p->key) == "868c066ef58aae6dc589b6cfdd18f97e");
	CHECK(to_hex(p->nonce) == "4e0bc5018beba4bf004cca59");
}

TEST_CASE("both halves of an Ed25519 key have the same X25519 twin")
{
	for (int i = 0; i < 20; i++) {
		const auto key = private_key_of_pem(generate_private_key(KeyType::ed25519));
		REQUIRE(key);
		const PkeyPtr from_private = private_twin_of(key->get());
		const PkeyPtr from_public = public_twin_of(key->get());
		REQUIRE(from_private);
		REQUIRE(from_public);
		CHECK(EVP_PKEY_eq(from_private.get(), from_public.get()) == 1);
	}
}

TEST_CASE("what is sealed to a node's key opens with that key, for that purpose and place alone")
{
	for (const KeyType type : {KeyType::p256, KeyType::ed25519}) {
		CAPTURE(static_cast<int>(type));
		const std::string key = generate_private_key(type);
		const std::string sealed =
			seal_to(public_key_of(key).value(), "purpose", "place", "secret").value();

		CHECK(open_sealed(key, "purpose", "place", sealed) == "secret");
		CHECK(sealed.find("secret") == std::string::npos);
		CHECK_FALSE(open_sealed(generate_private_key(type), "purpose", "place", sealed));
		CHECK_FALSE(open_sealed(key, "other", "place", sealed));
		CHECK_FALSE(open_sealed(key, "purpose", "other", sealed));
		for (std::size_t i = 0; i < sealed.size(); i++) {
			// The top bit of an X25519 key is ignored (RFC 7748 §5), but the key schedule has it.
			std::string altered = sealed;
			altered[i] = static_cast<char>(altered[i] ^ 0x80);
			const auto opened = open_sealed(key, "purpose", "place", altered);
			REQUIRE_FALSE(opened);
			CHECK(opened.error().kind == ErrorKind::corrupt);
		}
		CHECK_FALSE(open_sealed(key, "purpose", "place", sealed.substr(0, 20)));
	}
	CHECK_FALSE(seal_to("no key", "", "", "secret"));
}

TEST_CASE("a request says its key and names, and the openssl program agrees")
{
	for (const KeyType type : {KeyType::p256, KeyType::ed25519}) {
		const std::string key = generate_private_key(type);
		const std::string der = create_request(key, {"192.0.2.7", "fw.example.net"}).value();
		const auto facts = read_request(der);
		REQUIRE(facts);
		CHECK(facts->key_type == type);
		CHECK(facts->public_key == public_key_of(key));
		CHECK(facts->names == std::vector<std::string>{"192.0.2.7", "fw.example.net"});
		const std::string shown = openssl("req -inform DER -noout -verify -text", der);
		CHECK(shown.find("verify OK") != std::string::npos);
		CHECK(shown.find("IP Address:192.0.2.7, DNS:fw.example.net") != std::string::npos);
	}
}

TEST_CASE("a request that is altered, too long, followed by more or of a weak key is refused")
{
	const std::string der = create_request(generate_private_key(KeyType::p256), {"192.0.2.7"}).value();
	for (std::size_t i = 0; i < der.size(); i++) {
		std::string altered = der;
		altered[i] = static_cast<char>(altered[i] ^ 1);
		CAPTURE(i);
		CHECK_FALSE(read_request(altered));
	}
	CHECK_FALSE(read_request(""));
	CHECK_FALSE(read_request(der + "x"));
	CHECK_FALSE(read_request(der.substr(0, der.size() - 1)));
	CHECK_FALSE(read_request(std::string(request_limit_bytes + 1, '0')));

	const PkeyPtr rsa(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{2048}));
	const auto of_rsa = read_request(create_request(pkcs8_pem(rsa.get()), {"192.0.2.7"}).value());
	REQUIRE_FALSE(of_rsa);
	CHECK(of_rsa.error().what == "certification request: its key is neither P-256 nor Ed25519");
}

TEST_CASE("a leaf says what its issuer wanted, for both ends of mutual TLS")
{
	const auto authority = ca();
	for (const KeyType type : {KeyType::p256, KeyType::ed25519}) {
		const std::string key = generate_private_key(type);
		const std::string public_key = public_key_of(key).value();
		const std::string pem = issue_leaf(authority, public_key, leaf_of_node()).value();
		const auto facts = certificate_facts(pem);
		REQUIRE(facts);
		const Leaf wanted = leaf_of_node();
		CHECK(facts->leaf.common_name == wanted.common_name);
		CHECK(facts->leaf.organization == wanted.organization);
		CHECK(facts->leaf.organizational_unit == wanted.organizational_unit);
		CHECK(facts->leaf.names == wanted.names);
		CHECK(facts->leaf.uris == wanted.uris);
		CHECK(facts->leaf.validity.from_s == year.from_s);
		CHECK(facts->leaf.validity.until_s == year.until_s);
		CHECK(facts->public_key == public_key);

		const std::string shown = openssl("x509 -noout -text -serial -fingerprint -sha256", pem);
		CHECK(shown.find("TLS Web Client Authentication, TLS Web Server Authentication") !=
		      std::string::npos);
		CHECK(shown.find("URI:urn:neuwerk:node:" + uuid) != std::string::npos);
		std::string serial = facts->serial;
		for (char &c : serial)
			c = static_cast<char>(std::toupper(c));
		CHECK(shown.find("serial=" + serial) != std::string::npos);
	}
}

TEST_CASE("a leaf is believed under its CA and within its time, also while a rotation is under way")
{
	const auto authority = ca();
	const auto other = ca();
	const std::string public_key = public_key_of(generate_private_key(KeyType::p256)).value();
	const std::string pem = issue_leaf(authority, public_key, leaf_of_node()).value();

	CHECK(check_signed_by(pem, authority.certificate_pem, year.from_s + 1));
	CHECK(check_signed_by(pem, other.certificate_pem + authority.certificate_pem, year.from_s + 1));
	CHECK_FALSE(check_signed_by(pem, other.certificate_pem, year.from_s + 1));
	CHECK_FALSE(check_signed_by(pem, "", year.from_s + 1));
	const auto late = check_signed_by(pem, authority.certificate_pem, year.until_s + 1);
	REQUIRE_FALSE(late);
	CHECK(late.error().what == "certificate: certificate has expired");
	CHECK_FALSE(check_signed_by(pem, authority.certificate_pem, year.from_s - 1));
}

TEST_CASE("what no certificate can carry is refused, and the message names it")
{
	const auto authority = ca();
	const std::string public_key = public_key_of(generate_private_key(KeyType::p256)).value();
	Leaf leaf = leaf_of_node();
	leaf.common_name = std::string(65, 'x');
	CHECK(issue_leaf(authority, public_key, leaf).error().what ==
	      "certificate: common name: 65 bytes, not 1 to 64");
	leaf = leaf_of_node();
	leaf.names = {"has blank"};
	CHECK_FALSE(issue_leaf(authority, public_key, leaf));
	CHECK_FALSE(issue_leaf(authority, "no key", leaf_of_node()));
	CHECK_FALSE(certificate_facts("no certificate"));
}
