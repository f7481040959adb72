// Another door of crypto/: keys that stay where they were made, requests to have them certified, what
// a certificate says, and secrets that only the holder of a key opens. No type of OpenSSL leaves the room.
#pragma once

#include "base/result.h"
#include "base/crypto/crypto.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::crypto {

enum class KeyType { p256, ed25519 };
[[nodiscard]] std::string generate_private_key(KeyType type); // PKCS#8, PEM
// SubjectPublicKeyInfo, DER: how public keys are written everywhere below.
[[nodiscard]] Result<std::string> public_key_of(std::string_view key_pem);

// A certification request (PKCS#10, RFC 2986), DER. Its subject is empty; `names` as for
// issue_server_certificate().
inline constexpr std::size_t request_limit_bytes = 16384;
[[nodiscard]] Result<std::string> create_request(std::string_view key_pem,
						 const std::vector<std::string> &names);

struct RequestFacts {
	KeyType key_type;
	std::string public_key;
	std::vector<std::string> names; // addresses and host names, in their order
};
// Fails with invalid_argument: not one whole request, its signature is not by its own key, a key that is
// neither P-256 nor Ed25519, or a name that is neither an address nor a host name.
[[nodiscard]] Result<RequestFacts> read_request(std::string_view der);

// What the issuer says about the holder; nothing is copied from a request but its public key.
struct Leaf {
	std::string common_name;
	std::string organization;        // empty: none
	std::string organizational_unit; // empty: none
	std::vector<std::string> names;  // addresses and host names
	std::vector<std::string> uris;   // ASCII
	Validity validity;
};
// For both ends of mutual TLS (clientAuth, serverAuth). PEM.
[[nodiscard]] Result<std::string> issue_leaf(const Issued &ca, std::string_view public_key, const Leaf &leaf);

struct CertificateFacts {
	std::string serial; // lower-case hex, without leading zeros
	Leaf leaf;
	std::string public_key;
	std::string fingerprint; // SHA-256 of the DER, lower-case hex
};
[[nodiscard]] Result<CertificateFacts> certificate_facts(std::string_view certificate_pem);
// Whether this program made it: its serial number ends in a digest of its beginning. Whoever signs a copy of
// the subject, the names or the key gives it another number.
[[nodiscard]] bool is_made_here(const CertificateFacts &facts);

// Whether one of the CAs in `ca_pem` (several PEM blocks: a rotation is under way) signed it and it is valid
// at `now_s`. Fails with forbidden; `what` is OpenSSL's reason.
[[nodiscard]] Result<> check_signed_by(std::string_view certificate_pem, std::string_view ca_pem,
				       std::int64_t now_s);

// HPKE (RFC 9180), base mode, DHKEM(P-256 or X25519, HKDF-SHA256), HKDF-SHA256, AES-256-GCM: only the holder
// of the private key opens it. An Ed25519 key stands for its X25519 twin (RFC 7748 §4.1), as in age and
// libsodium. `purpose` (HPKE's info) and `associated` must be the same at both ends.
[[nodiscard]] Result<std::string> seal_to(std::string_view public_key, std::string_view purpose,
					  std::string_view associated, std::string_view secret);
// Fails with corrupt: sealed to another key or for another purpose, or altered bytes.
[[nodiscard]] Result<std::string> open_sealed(std::string_view key_pem, std::string_view purpose,
					      std::string_view associated, std::string_view sealed);

} // namespace neuwerk::crypto
