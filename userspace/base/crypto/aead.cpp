// HKDF-SHA256, X25519 and both AEAD ciphers over OpenSSL.
#include "base/crypto/openssl.h"
#include "base/crypto/seal.h"

#include "base/text.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/kdf.h>

#include <array>

namespace neuwerk::crypto {

namespace {

constexpr std::size_t tag_bytes = 16;
constexpr std::size_t agreement_bytes = 32; // RFC 7748 §5

using KdfPtr = std::unique_ptr<EVP_KDF, FreeBy<EVP_KDF_free>>;
using KdfContextPtr = std::unique_ptr<EVP_KDF_CTX, FreeBy<EVP_KDF_CTX_free>>;
using PkeyContextPtr = std::unique_ptr<EVP_PKEY_CTX, FreeBy<EVP_PKEY_CTX_free>>;

// OpenSSL takes a null pointer for an error even where no byte is wanted.
OSSL_PARAM octets(const char *name, std::string_view bytes)
{
	const char *data = bytes.data() ? bytes.data() : "";
	return OSSL_PARAM_construct_octet_string(name, const_cast<char *>(data), bytes.size());
}

std::string hkdf(int mode, std::string_view salt, std::string_view key, std::string_view context,
		 std::size_t count)
{
	const KdfPtr kdf(EVP_KDF_fetch(nullptr, "HKDF", nullptr));
	const KdfContextPtr derivation(kdf ? EVP_KDF_CTX_new(kdf.get()) : nullptr);
	std::string hash = "SHA256";
	const std::array parameters = {
		OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, hash.data(), 0),
		OSSL_PARAM_construct_int(OSSL_KDF_PARAM_MODE, &mode),
		octets(OSSL_KDF_PARAM_KEY, key),
		octets(OSSL_KDF_PARAM_SALT, salt),
		octets(OSSL_KDF_PARAM_INFO, context),
		OSSL_PARAM_construct_end(),
	};
	std::string derived(count, '\0');
	if (!derivation || EVP_KDF_derive(derivation.get(), bytes_of(derived), count, parameters.data()) != 1)
		stop_without("HKDF");
	return derived;
}

// With EVP_aes_256_gcm(), OpenSSL would look the cipher up by its name for every message.
const EVP_CIPHER *algorithm_of(Cipher cipher)
{
	static const EVP_CIPHER *const aes = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
	static const EVP_CIPHER *const chacha = EVP_CIPHER_fetch(nullptr, "ChaCha20-Poly1305", nullptr);
	return cipher == Cipher::aes_256_gcm ? aes : chacha;
}

} // namespace

std::string hkdf_sha256(std::string_view salt, std::string_view key, std::string_view context,
			std::size_t count)
{
	return hkdf(EVP_KDF_HKDF_MODE_EXTRACT_AND_EXPAND, salt, key, context, count);
}

std::string hkdf_expand_sha256(std::string_view pseudorandom_key, std::string_view context, std::size_t count)
{
	return hkdf(EVP_KDF_HKDF_MODE_EXPAND_ONLY, {}, pseudorandom_key, context, count);
}

std::string aead_seal(std::string_view key, std::string_view nonce, std::string_view associated,
		      std::string_view plain, Cipher cipher)
{
	const CipherContextPtr context(EVP_CIPHER_CTX_new());
	std::string sealed(plain.size() + tag_bytes, '\0');
	int count = 0;
	if (!context ||
	    !EVP_EncryptInit_ex(context.get(), algorithm_of(cipher), nullptr, bytes_of(key),
				bytes_of(nonce)) ||
	    !EVP_EncryptUpdate(context.get(), nullptr, &count, bytes_of(associated),
			       static_cast<int>(associated.size())) ||
	    !EVP_EncryptUpdate(context.get(), bytes_of(sealed), &count, bytes_of(plain),
			       static_cast<int>(plain.size())) ||
	    !EVP_EncryptFinal_ex(context.get(), bytes_of(sealed) + plain.size(), &count) ||
	    !EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, tag_bytes,
				 sealed.data() + plain.size()))
		stop_without("AEAD encryption");
	return sealed;
}

std::optional<std::string> aead_open(std::string_view key, std::string_view nonce,
				     std::string_view associated, std::string_view sealed, Cipher cipher)
{
	if (sealed.size() < tag_bytes)
		return std::nullopt;
	const std::size_t plain_bytes = sealed.size() - tag_bytes;
	std::string tag(sealed.substr(plain_bytes));
	std::string plain(plain_bytes, '\0');
	const CipherContextPtr context(EVP_CIPHER_CTX_new());
	int count = 0;
	if (!context ||
	    !EVP_DecryptInit_ex(context.get(), algorithm_of(cipher), nullptr, bytes_of(key),
				bytes_of(nonce)) ||
	    !EVP_DecryptUpdate(context.get(), nullptr, &count, bytes_of(associated),
			       static_cast<int>(associated.size())) ||
	    !EVP_DecryptUpdate(context.get(), bytes_of(plain), &count, bytes_of(sealed),
			       static_cast<int>(plain_bytes)) ||
	    !EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, tag_bytes, tag.data()))
		stop_without("AEAD decryption");
	if (EVP_DecryptFinal_ex(context.get(), bytes_of(plain) + plain_bytes, &count) != 1) {
		(void)last_reason();
		return std::nullopt;
	}
	return plain;
}

AgreementKey generate_agreement_key()
{
	const PkeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "X25519"));
	AgreementKey made{std::string(agreement_bytes, '\0'), std::string(agreement_bytes, '\0')};
	std::size_t public_count = agreement_bytes;
	std::size_t private_count = agreement_bytes;
	if (!key || !EVP_PKEY_get_raw_public_key(key.get(), bytes_of(made.public_key), &public_count) ||
	    !EVP_PKEY_get_raw_private_key(key.get(), bytes_of(made.private_key), &private_count))
		stop_without("EVP_PKEY_Q_keygen X25519");
	return made;
}

Result<std::string> agree(std::string_view private_key, std::string_view peer_public_key)
{
	if (private_key.size() != agreement_bytes || peer_public_key.size() != agreement_bytes)
		return fail(ErrorKind::invalid_argument, "X25519: a key is not 32 bytes long");
	const PkeyPtr ours(EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, bytes_of(private_key),
							private_key.size()));
	const PkeyPtr theirs(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, bytes_of(peer_public_key),
							 peer_public_key.size()));
	const PkeyContextPtr context(ours ? EVP_PKEY_CTX_new(ours.get(), nullptr) : nullptr);
	std::string secret(agreement_bytes, '\0');
	std::size_t count = secret.size();
	if (!context || !theirs || EVP_PKEY_derive_init(context.get()) != 1 ||
	    EVP_PKEY_derive_set_peer(context.get(), theirs.get()) != 1)
		stop_without("X25519");
	// OpenSSL refuses the all-zero outcome (RFC 7748 §6.1): the peer's key was of small order.
	if (EVP_PKEY_derive(context.get(), bytes_of(secret), &count) != 1)
		return fail(ErrorKind::invalid_argument, text("X25519: public key: ", last_reason()));
	return secret;
}

void wipe(std::string &secret)
{
	OPENSSL_cleanse(secret.data(), secret.size());
	secret.clear();
}

} // namespace neuwerk::crypto
