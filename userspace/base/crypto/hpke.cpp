// HPKE in base mode (RFC 9180 §5.1.1, §6.1): DHKEM with P-256 or X25519, HKDF-SHA256, AES-256-GCM.
//
// Sealed: the encapsulated key (65 or 32 bytes), then ciphertext and tag.
#include "base/crypto/hpke.h"
#include "base/crypto/pki.h"
#include "base/crypto/seal.h"
#include "base/crypto/x509_parts.h"

#include "base/text.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/sha.h>

#include <algorithm>

namespace neuwerk::crypto {

namespace {

constexpr std::size_t curve25519_bytes = 32;
constexpr std::size_t p256_point_bytes = 65; // SEC 1 §2.3.3, uncompressed
constexpr std::size_t secret_bytes = 32;     // Nsecret of both KEMs
constexpr std::size_t nonce_bytes = 12;      // Nn
constexpr std::string_view base_mode("\0", 1);
constexpr std::string_view p256_suite("KEM\x00\x10", 5);
constexpr std::string_view x25519_suite("KEM\x00\x20", 5);

using PkeyContextPtr = std::unique_ptr<EVP_PKEY_CTX, FreeBy<EVP_PKEY_CTX_free>>;
using BignumPtr = std::unique_ptr<BIGNUM, FreeBy<BN_free>>;
using BignumContextPtr = std::unique_ptr<BN_CTX, FreeBy<BN_CTX_free>>;

bool is_x25519(EVP_PKEY *key)
{
	return EVP_PKEY_is_a(key, "X25519");
}

// HKDF-Extract is HMAC(salt, ikm); §4 puts a label before the key material.
std::string labeled_extract(std::string_view suite, std::string_view salt, std::string_view label,
			    std::string_view key)
{
	const std::string zeros(secret_bytes, '\0');
	return hmac_sha256(salt.empty() ? zeros : salt, text("HPKE-v1", suite, label, key));
}

std::string labeled_expand(std::string_view suite, std::string_view key, std::string_view label,
			   std::string_view context, std::size_t count)
{
	const std::string length = {static_cast<char>(count >> 8), static_cast<char>(count)};
	return hkdf_expand_sha256(key, text(length, "HPKE-v1", suite, label, context), count);
}

std::string diffie_hellman(EVP_PKEY *ours, EVP_PKEY *theirs)
{
	const PkeyContextPtr context(EVP_PKEY_CTX_new(ours, nullptr));
	std::size_t count = secret_bytes;
	std::string shared(count, '\0');
	if (!context || EVP_PKEY_derive_init(context.get()) != 1 ||
	    EVP_PKEY_derive_set_peer(context.get(), theirs) != 1 ||
	    EVP_PKEY_derive(context.get(), bytes_of(shared), &count) != 1)
		shared.clear();
	(void)last_reason();
	return shared;
}

std::string serialized(EVP_PKEY *key)
{
	std::string bytes(is_x25519(key) ? curve25519_bytes : p256_point_bytes, '\0');
	std::size_t count = bytes.size();
	if (is_x25519(key))
		must(EVP_PKEY_get_raw_public_key(key, bytes_of(bytes), &count) == 1, "X25519 public key");
	else
		must(EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, bytes_of(bytes),
						     bytes.size(), &count) == 1 &&
			     count == bytes.size(),
		     "P-256 public key");
	return bytes;
}

// A public key of the same kind as `like`; null: `bytes` are none.
PkeyPtr deserialized(EVP_PKEY *like, std::string_view bytes)
{
	if (is_x25519(like))
		return PkeyPtr(
			EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, bytes_of(bytes), bytes.size()));
	PkeyPtr key(EVP_PKEY_new());
	must(key && EVP_PKEY_copy_parameters(key.get(), like) == 1, "EVP_PKEY_copy_parameters");
	// Checks that the point lies on the curve.
	const bool is_point = EVP_PKEY_set1_encoded_public_key(key.get(), bytes_of(bytes), bytes.size()) == 1;
	(void)last_reason();
	return is_point ? std::move(key) : nullptr;
}

// §4.1 ExtractAndExpand, then §5.1 KeySchedule with an empty psk.
HpkeContext context_of(EVP_PKEY *kind, std::string_view shared, std::string_view encapsulated,
		       std::string_view recipient, std::string_view purpose, HpkeCipher cipher)
{
	const std::string_view kem = is_x25519(kind) ? x25519_suite : p256_suite;
	const std::string kem_secret =
		labeled_expand(kem, labeled_extract(kem, "", "eae_prk", shared), "shared_secret",
			       text(encapsulated, recipient), secret_bytes);
	// "HPKE", then the ids of KEM, KDF (1: HKDF-SHA256) and AEAD.
	const std::string suite = text("HPKE", kem.substr(3), std::string_view("\0\1", 2), cipher.id);
	const std::string context = text(base_mode, labeled_extract(suite, "", "psk_id_hash", ""),
					 labeled_extract(suite, "", "info_hash", purpose));
	const std::string secret = labeled_extract(suite, kem_secret, "secret", "");
	return {std::string(encapsulated), labeled_expand(suite, secret, "key", context, cipher.key_bytes),
		labeled_expand(suite, secret, "base_nonce", context, nonce_bytes)};
}

PkeyPtr recipient_of(std::string_view public_key)
{
	const unsigned char *at = bytes_of(public_key);
	PkeyPtr key(d2i_PUBKEY(nullptr, &at, static_cast<long>(public_key.size())));
	if (key && EVP_PKEY_is_a(key.get(), "ED25519"))
		return public_twin_of(key.get());
	const bool is_usable = key && EVP_PKEY_is_a(key.get(), "EC") && EVP_PKEY_get_bits(key.get()) == 256;
	(void)last_reason();
	return is_usable ? std::move(key) : nullptr;
}

} // namespace

// RFC 8032 §5.1.5: the scalar is the first half of SHA-512(seed); X25519 clamps it itself.
PkeyPtr private_twin_of(EVP_PKEY *key)
{
	std::string seed(curve25519_bytes, '\0');
	std::size_t count = seed.size();
	if (!EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_get_raw_private_key(key, bytes_of(seed), &count) != 1)
		return nullptr;
	std::string hash(SHA512_DIGEST_LENGTH, '\0');
	must(EVP_Digest(seed.data(), seed.size(), bytes_of(hash), nullptr, EVP_sha512(), nullptr) == 1,
	     "SHA-512");
	PkeyPtr twin(
		EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, bytes_of(hash), curve25519_bytes));
	wipe(seed);
	wipe(hash);
	return twin;
}

// RFC 7748 §4.1: u = (1 + y) / (1 - y) mod 2^255 - 19. The top bit of the encoding is the sign of x.
PkeyPtr public_twin_of(EVP_PKEY *key)
{
	std::string bytes(curve25519_bytes, '\0');
	std::size_t count = bytes.size();
	if (!EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_get_raw_public_key(key, bytes_of(bytes), &count) != 1)
		return nullptr;
	bytes[31] = static_cast<char>(bytes[31] & 0x7f);
	const BignumContextPtr context(BN_CTX_new());
	const BignumPtr y(BN_lebin2bn(bytes_of(bytes), static_cast<int>(bytes.size()), nullptr));
	const BignumPtr prime(BN_new()), above(BN_new()), below(BN_new());
	must(context && y && prime && above && below && BN_set_bit(prime.get(), 255) &&
		     BN_sub_word(prime.get(), 19) && BN_copy(above.get(), y.get()) &&
		     BN_add_word(above.get(), 1) && BN_one(below.get()) &&
		     BN_mod_sub(below.get(), below.get(), y.get(), prime.get(), context.get()),
	     "BIGNUM");
	if (!BN_mod_inverse(below.get(), below.get(), prime.get(), context.get())) {
		(void)last_reason();
		return nullptr; // y is 1: the neutral element is nobody's key
	}
	must(BN_mod_mul(above.get(), above.get(), below.get(), prime.get(), context.get()) &&
		     BN_bn2lebinpad(above.get(), bytes_of(bytes), static_cast<int>(bytes.size())) > 0,
	     "BIGNUM");
	return PkeyPtr(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, bytes_of(bytes), bytes.size()));
}

Result<HpkeContext> encapsulate(EVP_PKEY *recipient, EVP_PKEY *ephemeral, std::string_view purpose,
				HpkeCipher cipher)
{
	std::string shared = diffie_hellman(ephemeral, recipient);
	if (shared.empty())
		return fail(ErrorKind::invalid_argument, "sealing: the public key is of small order");
	HpkeContext context =
		context_of(recipient, shared, serialized(ephemeral), serialized(recipient), purpose, cipher);
	wipe(shared);
	return context;
}

Result<std::string> seal_to(std::string_view public_key, std::string_view purpose,
			    std::string_view associated, std::string_view secret)
{
	const PkeyPtr recipient = recipient_of(public_key);
	if (!recipient)
		return fail(ErrorKind::invalid_argument,
			    "sealing: the public key is neither P-256 nor Ed25519");
	const PkeyPtr ephemeral = is_x25519(recipient.get())
					  ? PkeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "X25519"))
					  : generate_p256();
	must(ephemeral != nullptr, "EVP_PKEY_Q_keygen");
	auto context = encapsulate(recipient.get(), ephemeral.get(), purpose);
	if (!context)
		return std::unexpected(std::move(context.error()));
	std::string sealed = context->encapsulated +
			     aead_seal(context->key, context->nonce, associated, secret, Cipher::aes_256_gcm);
	wipe(context->key);
	return sealed;
}

Result<std::string> open_sealed(std::string_view key_pem, std::string_view purpose,
				std::string_view associated, std::string_view sealed)
{
	auto read = private_key_of_pem(key_pem);
	if (!read)
		return std::unexpected(std::move(read.error()));
	if (EVP_PKEY_is_a(read->get(), "ED25519"))
		*read = private_twin_of(read->get());
	EVP_PKEY *key = read->get();
	if (!key || !(is_x25519(key) || (EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_bits(key) == 256)))
		return fail(ErrorKind::invalid_argument,
			    "sealed secret: the private key is neither P-256 nor Ed25519");
	const auto not_ours = [] {
		return fail(ErrorKind::corrupt,
			    "sealed secret: does not open: it is for another key or place, or was altered");
	};
	const std::size_t encapsulated_bytes = is_x25519(key) ? curve25519_bytes : p256_point_bytes;
	if (sealed.size() < encapsulated_bytes)
		return not_ours();
	const std::string_view encapsulated = sealed.substr(0, encapsulated_bytes);
	const PkeyPtr ephemeral = deserialized(key, encapsulated);
	std::string shared = ephemeral ? diffie_hellman(key, ephemeral.get()) : "";
	if (shared.empty())
		return not_ours();
	HpkeContext context =
		context_of(key, shared, encapsulated, serialized(key), purpose, hpke_aes_256_gcm);
	auto opened = aead_open(context.key, context.nonce, associated, sealed.substr(encapsulated_bytes),
				Cipher::aes_256_gcm);
	wipe(shared);
	wipe(context.key);
	if (!opened)
		return not_ours();
	return std::move(*opened);
}

} // namespace neuwerk::crypto
