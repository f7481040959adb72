// Derives keys, and encrypts and decrypts frames.
#include "cluster/fabric/frame.h"
#include "cluster/fabric/numbers.h"

#include "base/text.h"
#include "base/crypto/seal.h"

namespace neuwerk::fabric {

namespace {

constexpr char hello_mark = 0x10;
constexpr char pair_mark = 0x11;
constexpr std::size_t derived_bytes = 32;
constexpr std::size_t nonce_bytes = 12; // the end of the header

std::string seal_frame(std::string header, std::string_view key, std::string_view plain)
{
	const std::string_view nonce = std::string_view(header).substr(header_bytes - nonce_bytes);
	header += crypto::aead_seal(key, nonce, header, plain, crypto::Cipher::aes_256_gcm);
	return header;
}

std::string hello_key(const FabricKey &key, std::string_view salt)
{
	return crypto::hkdf_expand_sha256(key.secret, text("hello", salt), derived_bytes);
}

} // namespace

FabricKey::FabricKey(std::string_view shared_key, std::string_view fabric)
    : secret(crypto::hkdf_sha256("neuwerk fabric 1", shared_key, fabric, derived_bytes)),
      id(static_cast<KeyId>(number_of(crypto::hkdf_expand_sha256(secret, "key id", 3))))
{
}

std::string FabricKey::pair_key(std::string_view agreed, std::string_view from, std::string_view to) const
{
	return crypto::hkdf_sha256(secret, agreed, text("pair", from, to), derived_bytes);
}

std::string FabricKey::stream_key() const
{
	return crypto::hkdf_expand_sha256(secret, "stream", derived_bytes);
}

std::optional<Header> read_header(std::string_view frame)
{
	if (frame.size() < frame_overhead_bytes || frame.size() > frame_limit_bytes ||
	    (frame[0] != hello_mark && frame[0] != pair_mark))
		return std::nullopt;
	return Header{frame[0] == hello_mark, static_cast<KeyId>(number_of(frame.substr(1, 3))),
		      number_of(frame.substr(4)), number_of(frame.substr(16)),
		      static_cast<std::uint32_t>(number_of(frame.substr(12, 4)))};
}

std::string seal_hello(const FabricKey &key, std::string_view salt, std::string_view plain)
{
	return seal_frame(text(hello_mark, big_endian(key.id, 3), salt), hello_key(key, salt), plain);
}

std::string seal_pair(const Header &header, std::string_view pair_key, std::string_view plain)
{
	return seal_frame(text(pair_mark, big_endian(header.key_id, 3), big_endian(header.sender),
			       big_endian(header.noise, 4), big_endian(header.counter)),
			  pair_key, plain);
}

std::optional<std::string> open_hello(const FabricKey &key, std::string_view frame)
{
	return open_pair(hello_key(key, frame.substr(header_bytes - salt_bytes, salt_bytes)), frame);
}

std::optional<std::string> open_pair(std::string_view pair_key, std::string_view frame)
{
	return crypto::aead_open(pair_key, frame.substr(header_bytes - nonce_bytes, nonce_bytes),
				 frame.substr(0, header_bytes), frame.substr(header_bytes),
				 crypto::Cipher::aes_256_gcm);
}

bool ReplayWindow::take(std::uint64_t counter)
{
	if (counter > highest_) {
		taken_ <<= std::min<std::uint64_t>(counter - highest_, width);
		highest_ = counter;
	}
	const std::uint64_t behind = highest_ - counter;
	if (behind >= width || taken_[behind])
		return false;
	taken_[behind] = true;
	return true;
}

} // namespace neuwerk::fabric
