// Key derivation, key agreement and authenticated encryption: what envelopes and the cluster's seals are made
// of.
#pragma once

#include "base/crypto/crypto.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::crypto {

// RFC 5869 with SHA-256: `count` bytes, at most 255 × 32.
[[nodiscard]] std::string hkdf_sha256(std::string_view salt, std::string_view key, std::string_view context,
				      std::size_t count);
// Its second half alone (§2.3): `pseudorandom_key` is already uniform.
[[nodiscard]] std::string hkdf_expand_sha256(std::string_view pseudorandom_key, std::string_view context,
					     std::size_t count);

// Ed25519 from 32 secret bytes (RFC 8032 §5.1.5): whoever has them has the same key.
[[nodiscard]] SigningKey derive_signing_key(std::string_view seed);

enum class Cipher {
	chacha20_poly1305, // RFC 8439 §2.8 (was 7539)
	aes_256_gcm,       // NIST SP 800-38D
};
// key: 32 bytes; nonce: 12, never twice under one key. Sealed: ciphertext, then a tag of 16 bytes.
[[nodiscard]] std::string aead_seal(std::string_view key, std::string_view nonce, std::string_view associated,
				    std::string_view plain, Cipher cipher = Cipher::chacha20_poly1305);
// nullopt: not sealed with this key, nonce and associated data.
[[nodiscard]] std::optional<std::string> aead_open(std::string_view key, std::string_view nonce,
						   std::string_view associated, std::string_view sealed,
						   Cipher cipher = Cipher::chacha20_poly1305);

// X25519 (RFC 7748 §6.1); both halves are 32 raw bytes.
struct AgreementKey {
	std::string public_key;
	std::string private_key;
};
[[nodiscard]] AgreementKey generate_agreement_key();
// 32 bytes. Fails with invalid_argument for a public key of the wrong length or of small order.
[[nodiscard]] Result<std::string> agree(std::string_view private_key, std::string_view peer_public_key);

// Calls `replace` for each envelope of seal() in a record. The record is an envelope, or JSON that has them
// as objects or as strings in members named `private_key`, `sealed` or `…_envelope`. A result of nullopt
// keeps that envelope.
using ReplaceEnvelope = std::function<std::optional<std::string>(const std::string &envelope)>;
[[nodiscard]] std::string replace_envelopes(std::string record, const ReplaceEnvelope &replace);

// Overwrites before it clears; what the optimiser sees as dead it must write.
void wipe(std::string &secret);

} // namespace neuwerk::crypto
