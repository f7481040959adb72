// Builds ClientHellos for tests, and Initial packets with the keys of RFC 9001 A.1 and RFC 9369 A.1.
#pragma once

#include "base/text.h"

#include <openssl/evp.h>

#include <memory>

namespace neuwerk::tls::test {

inline std::string number(std::uint64_t value, std::size_t bytes)
{
	std::string out;
	while (bytes-- > 0)
		out += static_cast<char>(value >> (8 * bytes));
	return out;
}

inline std::string sized(const std::string &bytes, std::size_t length_bytes)
{
	return number(bytes.size(), length_bytes) + bytes;
}

inline std::string unhex(std::string_view digits)
{
	std::string out;
	for (std::size_t at = 0; at < digits.size(); at += 2)
		out += static_cast<char>(hex_digit(digits[at]) * 16 + hex_digit(digits[at + 1]));
	return out;
}

inline std::string name_extension(const std::string &name)
{
	return number(0, 2) + sized(sized(number(0, 1) + sized(name, 2), 2), 2);
}

// The extensions follow a key share that fills a packet.
inline std::string handshake(const std::string &extensions)
{
	const std::string key_share = number(51, 2) + sized(std::string(1300, 'k'), 2);
	return "\1" + sized("\3\3" + std::string(32, 'r') + sized("", 1) + sized("\x13\1", 2) +
				    sized(number(0, 1), 1) + sized(key_share + extensions, 2),
			    3);
}

inline std::string record(const std::string &bytes, char type = 22)
{
	return text(type, "\3\1", sized(bytes, 2));
}

inline std::string client_hello(const std::string &name)
{
	return record(handshake(name_extension(name)));
}

inline std::string server_hello_message(bool is_tls13, const std::string &random = std::string(32, 's'))
{
	return "\2" + sized("\3\3" + random + sized("", 1) + number(0x130100, 3) +
				    sized(is_tls13 ? unhex("002b00020304") : "", 2),
			    3);
}

inline std::string retry_request()
{
	return record(server_hello_message(
		true, unhex("cf21ad74e59a6111be1d8c021e65b891c2a211167abb8c5e079e09e2c8a8339c")));
}

inline std::string certificate_message(const std::string &der)
{
	return "\x0b" + sized(sized(sized(der, 3), 3), 3);
}

inline std::string crypto_frame(std::size_t offset, const std::string &bytes)
{
	return "\6" + number(0x4000 | offset, 2) + number(0x4000 | bytes.size(), 2) + bytes;
}

inline std::string first_id()
{
	return unhex("8394c8f03e515708");
}

inline std::string encrypt(const EVP_CIPHER *kind, const std::string &key, const std::string &nonce,
			   const std::string &header, const std::string &plain)
{
	const auto in = [](const std::string &bytes) {
		return reinterpret_cast<const unsigned char *>(bytes.data());
	};
	const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX *)> cipher(EVP_CIPHER_CTX_new(),
										 EVP_CIPHER_CTX_free);
	std::string sealed(plain.size() + 16, 0);
	auto *out = reinterpret_cast<unsigned char *>(sealed.data());
	int count = 0;
	EVP_EncryptInit_ex(cipher.get(), kind, nullptr, in(key), in(nonce));
	if (!header.empty())
		EVP_EncryptUpdate(cipher.get(), nullptr, &count, in(header), static_cast<int>(header.size()));
	EVP_EncryptUpdate(cipher.get(), out, &count, in(plain), static_cast<int>(plain.size()));
	if (!header.empty() && EVP_EncryptFinal_ex(cipher.get(), out, &count) == 1)
		EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, 16, out + plain.size());
	return sealed;
}

inline std::string initial(const std::string &frames, bool is_version_2 = false,
			   const std::string &id = first_id())
{
	const std::string key =
		unhex(is_version_2 ? "8b1a0bc121284290a29e0971b5cd045d" : "1f369613dd76d5467730efcbe3b1a22d");
	const std::string mask_key =
		unhex(is_version_2 ? "45b95e15235d6f45a6b19cbcb0294ba9" : "9f50449e04a0e810283a1e9933adedd2");
	std::string nonce = unhex(is_version_2 ? "91f73e2351d8fa91660e909f" : "fa044b2f42a3fd3b46fb255c");
	nonce.back() ^= 2; // the packet number
	const std::string header = unhex(is_version_2 ? "d36b3343cf" : "c300000001") + sized(id, 1) +
				   number(0, 2) + number(0x4000 | (frames.size() + 20), 2) + number(2, 4);
	std::string packet = header + encrypt(EVP_aes_128_gcm(), key, nonce, header, frames);
	const std::string mask =
		encrypt(EVP_aes_128_ecb(), mask_key, "", "", packet.substr(header.size(), 16));
	packet[0] = static_cast<char>(packet[0] ^ (mask[0] & 15));
	for (std::size_t i = 1; i <= 4; i++)
		packet[header.size() - 5 + i] = static_cast<char>(packet[header.size() - 5 + i] ^ mask[i]);
	return packet;
}

} // namespace neuwerk::tls::test
