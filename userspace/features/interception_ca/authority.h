// Represents a CA that can sign: a private key, its certificate and the issuers of that certificate.
#pragma once

#include "base/crypto/ca_chain.h"

namespace neuwerk::interception {

inline constexpr std::int64_t day_s = 86'400;

struct Authority {
	static constexpr std::int64_t expiry_warning_s = 30 * day_s;
	static constexpr std::int64_t clock_tolerance_s = 300; // for a CA made on a machine that is ahead
	static constexpr std::size_t chain_limit_count = 8;

	// The certificates may be in any order. Fails with invalid_argument if none is a CA with this key.
	[[nodiscard]] static Result<Authority> read(std::string_view certificates_pem,
						    std::string_view key_pem);

	[[nodiscard]] crypto::Validity validity() const; // during which the whole chain is valid
	// Returns the signing certificate and its issuers, without a root that clients have already.
	[[nodiscard]] std::string served_chain_pem() const;

	// Fails if clients would reject its leaves at any time.
	[[nodiscard]] Result<> check_usable() const;
	[[nodiscard]] Result<> check_valid_at(std::int64_t now_s) const;
	[[nodiscard]] Result<> check_allows_intermediates() const;
	[[nodiscard]] std::string expiry_warning(std::int64_t now_s) const; // empty: none
	[[nodiscard]] std::vector<std::string> warnings(std::int64_t now_s) const;

	std::vector<crypto::CaCertificate> chain; // not empty; the signing certificate is first
	std::string key_pem;
	std::vector<std::string> unrelated_subjects = {}; // of certificates outside the chain
};

} // namespace neuwerk::interception
