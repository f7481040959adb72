// The deterministic half of HPKE: a header of its own so that the test holds it against RFC 9180's vectors.
#pragma once

#include "base/crypto/openssl.h"

namespace neuwerk::crypto {

// Of RFC 9180 §7.3.
struct HpkeCipher {
	std::string_view id; // big-endian
	std::size_t key_bytes;
};
inline constexpr HpkeCipher hpke_aes_256_gcm{std::string_view("\0\2", 2), 32};

struct HpkeContext {
	std::string encapsulated; // the ephemeral public key
	std::string key;
	std::string nonce; // of the first message, and there is only one
};
// What seal_to() does with a fresh `ephemeral` key of the recipient's kind (P-256, or X25519 for Ed25519).
// Fails with invalid_argument for a recipient of small order.
[[nodiscard]] Result<HpkeContext> encapsulate(EVP_PKEY *recipient, EVP_PKEY *ephemeral,
					      std::string_view purpose, HpkeCipher cipher = hpke_aes_256_gcm);

// The X25519 twin of an Ed25519 key; null where `key` is of another type.
[[nodiscard]] PkeyPtr private_twin_of(EVP_PKEY *key);
[[nodiscard]] PkeyPtr public_twin_of(EVP_PKEY *key);

} // namespace neuwerk::crypto
