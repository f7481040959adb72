// Reads chains of CA certificates, and issues intermediate CAs.
#pragma once

#include "base/crypto/crypto.h"

namespace neuwerk::crypto {

struct CaCertificate {
	std::string pem;         // this certificate alone, encoded again
	std::string subject;     // RFC 2253
	std::string fingerprint; // SHA-256 of the DER, lower-case hex
	std::string public_key;  // SubjectPublicKeyInfo, DER
	Validity validity = {};
	std::optional<long> path_length; // how many CAs may follow it; nullopt: any number
	int security_bits = 0;
	bool is_ca = false, is_self_signed = false;
	bool allows_servers = false;        // by its extended key usage
	bool has_rsa_or_ecdsa = false;      // Browsers accept no other key.
	bool has_strict_extensions = false; // critical basic constraints, key usage and a key identifier
};

inline constexpr std::size_t certificate_limit_count = 256;
// Returns all certificates in their order, and skips any other text. Fails if there is none or one is
// damaged.
[[nodiscard]] Result<std::vector<CaCertificate>> read_certificates(std::string_view pem);
// Compares the names, and checks the signature.
[[nodiscard]] bool is_issued_by(const CaCertificate &certificate, const CaCertificate &issuer);

// Returns the PEM of a CA certificate that can sign server certificates and no further CA.
[[nodiscard]] Result<std::string> issue_intermediate(const Issued &ca, std::string_view public_key,
						     std::string_view common_name, Validity validity);

} // namespace neuwerk::crypto
