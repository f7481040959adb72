// Decrypts QUIC Initial packets (RFC 9000 §17.2 and §19, RFC 9001 §5, RFC 9369 §3). Their keys are derived
// from the connection id.
#include "base/tls/reader.h"
#include "base/tls/tls.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <memory>

namespace neuwerk::tls {

namespace {

using namespace std::string_view_literals;
using Cipher = std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX *)>;

constexpr std::uint64_t version_1 = 1, version_2 = 0x6b3343cf;
constexpr auto salt_1 = "\x38\x76\x2c\xf7\xf5\x59\x34\xb3\x4d\x17\x9a\xe6\xa4\xc8\x0c\xad\xcc\xbb\x7f\x0a"sv;
constexpr auto salt_2 = "\x0d\xed\xe3\xde\xf7\x00\xa6\xdb\x81\x93\x81\xbe\x6e\x26\x9d\xcb\xf9\xbd\x2e\xd9"sv;
constexpr std::size_t secret_bytes = 32, block_bytes = 16, nonce_bytes = 12, number_limit_bytes = 4;
enum Frame : std::uint8_t { padding, ping, ack, ack_with_ecn, crypto = 6, connection_close = 0x1c };

const unsigned char *in(std::string_view bytes)
{
	return reinterpret_cast<const unsigned char *>(bytes.data());
}

unsigned char *out(std::string &bytes)
{
	return reinterpret_cast<unsigned char *>(bytes.data());
}

std::string hmac(std::string_view key, std::string_view bytes)
{
	std::string sum(secret_bytes, 0);
	HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), in(bytes), bytes.size(), out(sum),
	     nullptr);
	return sum;
}

// RFC 8446 §7.1, for one block at most.
std::string expand_label(std::string_view secret, const std::string &label, std::size_t bytes)
{
	const std::string whole = "tls13 " + label;
	const std::string head{0, static_cast<char>(bytes), static_cast<char>(whole.size())};
	return hmac(secret, head + whole + std::string{0, 1}).substr(0, bytes);
}

std::string mask_of(std::string_view key, std::string_view sample)
{
	const Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
	std::string mask(2 * block_bytes, 0);
	int count = 0;
	if (EVP_EncryptInit_ex(cipher.get(), EVP_aes_128_ecb(), nullptr, in(key), nullptr) == 1)
		EVP_EncryptUpdate(cipher.get(), out(mask), &count, in(sample), block_bytes);
	return mask;
}

std::optional<std::string> decrypt(std::string_view key, std::string_view nonce, std::string_view header,
				   std::string_view sealed)
{
	const Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
	std::string plain(sealed.size() - block_bytes, 0), tag(sealed.substr(plain.size()));
	int count = 0;
	const bool is_open =
		EVP_DecryptInit_ex(cipher.get(), EVP_aes_128_gcm(), nullptr, in(key), in(nonce)) == 1 &&
		EVP_DecryptUpdate(cipher.get(), nullptr, &count, in(header),
				  static_cast<int>(header.size())) == 1 &&
		EVP_DecryptUpdate(cipher.get(), out(plain), &count, in(sealed),
				  static_cast<int>(plain.size())) == 1 &&
		EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, block_bytes, tag.data()) == 1 &&
		EVP_DecryptFinal_ex(cipher.get(), out(tag), &count) == 1;
	return is_open ? std::optional(std::move(plain)) : std::nullopt;
}

void skip_ack(Reader &frames, bool has_ecn)
{
	frames.varint(); // largest
	frames.varint(); // delay
	const std::uint64_t range_count = frames.varint();
	for (std::uint64_t left = 1 + 2 * range_count + (has_ecn ? 3 : 0); left > 0 && !frames.is_cut; left--)
		frames.varint();
}

} // namespace

std::optional<QuicPacket> take_quic_packet(std::string_view &datagram)
{
	Reader reader{datagram};
	const std::uint64_t first = reader.number(1), version = reader.number(4);
	if (!(first & 0x80) || (version != version_1 && version != version_2))
		return std::nullopt;
	QuicPacket packet{};
	packet.is_version_2 = version == version_2;
	packet.is_initial = (first >> 4 & 3) == (packet.is_version_2 ? 1 : 0);
	packet.connection_id = reader.vector(1);
	reader.vector(1); // source connection id
	if (packet.is_initial)
		reader.bytes(reader.varint()); // token
	const std::uint64_t length = reader.varint();
	packet.number_offset = datagram.size() - reader.rest.size();
	reader.bytes(length);
	if (reader.is_cut || length < number_limit_bytes + block_bytes)
		return std::nullopt;
	packet.bytes = datagram.substr(0, packet.number_offset + length);
	datagram = reader.rest;
	return packet;
}

std::optional<std::string> open_initial(const QuicPacket &packet, std::string_view first_id)
{
	const std::string secret = expand_label(hmac(packet.is_version_2 ? salt_2 : salt_1, first_id),
						"client in", secret_bytes);
	const std::string prefix = packet.is_version_2 ? "quicv2 " : "quic ";
	const std::string mask = mask_of(expand_label(secret, prefix + "hp", block_bytes),
					 packet.bytes.substr(packet.number_offset + number_limit_bytes));
	std::string header(packet.bytes.substr(0, packet.number_offset));
	header[0] = static_cast<char>(header[0] ^ (mask[0] & 0x0f));
	const std::size_t number_bytes = (header[0] & 3U) + 1;
	std::string nonce = expand_label(secret, prefix + "iv", nonce_bytes);
	for (std::size_t i = 0; i < number_bytes; i++) {
		header += static_cast<char>(packet.bytes[packet.number_offset + i] ^ mask[1 + i]);
		char &digit = nonce[nonce_bytes - number_bytes + i];
		digit = static_cast<char>(digit ^ header.back());
	}
	return decrypt(expand_label(secret, prefix + "key", block_bytes), nonce, header,
		       packet.bytes.substr(header.size()));
}

bool add_crypto_frames(std::string_view frames, Hello &hello)
{
	Reader reader{frames};
	while (!reader.rest.empty()) {
		const std::uint64_t type = reader.varint();
		if (type == crypto) {
			const std::uint64_t offset = reader.varint();
			hello.add(offset, reader.bytes(reader.varint()));
		} else if (type == ack || type == ack_with_ecn) {
			skip_ack(reader, type == ack_with_ecn);
		} else if (type == connection_close) {
			reader.varint(); // error
			reader.varint(); // frame
			reader.bytes(reader.varint());
		} else if (type != padding && type != ping) {
			return false;
		}
	}
	return !reader.is_cut;
}

} // namespace neuwerk::tls
