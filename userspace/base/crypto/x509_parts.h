// What every certificate of ours is put together from, for the files of crypto/ only.
#pragma once

#include "base/crypto/crypto.h"
#include "base/crypto/openssl.h"

#include <openssl/x509v3.h>

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::crypto {

using GeneralNamesPtr = std::unique_ptr<GENERAL_NAMES, FreeBy<GENERAL_NAMES_free>>;
using GeneralNamePtr = std::unique_ptr<GENERAL_NAME, FreeBy<GENERAL_NAME_free>>;

// Stops the process where memory or randomness is gone.
void must(bool holds, std::string_view what);

[[nodiscard]] PkeyPtr generate_p256();

// Serial numbers of ours have 20 bytes (RFC 5280 §4.1.2.2: at most, and positive): 12 random ones, and 8 of a
// digest of their hex digits.
inline constexpr std::size_t serial_random_bytes = 12;
[[nodiscard]] std::string serial_digest(std::string_view random_hex);

// 1 to 64 bytes of UTF-8 as one attribute of the subject.
[[nodiscard]] Result<> add_to_subject(X509 *certificate, int nid, std::string_view value);
// Version 3, a random serial, validity and public key; subject, issuer, extensions and signature are left.
[[nodiscard]] Result<X509Ptr> begin_certificate(Validity validity, EVP_PKEY *key);
void set_serial(X509 *certificate); // a random one
[[nodiscard]] Result<> set_validity(X509 *certificate, Validity validity);
// `value` in the language of openssl.cnf; only our own constants come here.
void add_extension(X509 *certificate, X509 *issuer, int nid, const char *value);
// What a leaf of ours carries but for its names; `extended_usage` as for add_extension. Fails when subject
// and issuer are one.
[[nodiscard]] Result<> add_leaf_extensions(X509 *leaf, X509 *issuer, const char *extended_usage);

// IP literals become iPAddress, everything else dNSName.
[[nodiscard]] Result<GeneralNamePtr> general_name_of(const std::string &name);
[[nodiscard]] Result<GeneralNamesPtr> general_names_of(const std::vector<std::string> &names);

// Signs; the PEM of what came out. RSA, ECDSA and Ed25519 issuers.
[[nodiscard]] Result<std::string> finish_certificate(X509 *certificate, EVP_PKEY *issuer_key);
// The hash that goes with a signing key; null for those that bring their own (Ed25519).
[[nodiscard]] const EVP_MD *hash_for(EVP_PKEY *key);

struct CaPair {
	X509Ptr certificate;
	PkeyPtr key;
};
// Fails with invalid_argument when the two do not belong together or may not sign others.
[[nodiscard]] Result<CaPair> ca_pair_of(std::string_view certificate_pem, std::string_view key_pem);

[[nodiscard]] Result<std::int64_t> unix_time_of(const ASN1_TIME *time);

} // namespace neuwerk::crypto
