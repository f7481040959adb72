// Reads shared keys, and keeps the node's key file: public key, private key and generation, a line each.
#include "cluster/fabric/keys.h"
#include "cluster/fabric/frame.h"
#include "cluster/fabric/numbers.h"

#include "base/address.h"
#include "base/log.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::fabric {

namespace {

// Each rejoin also uses up a generation, without a write to disk.
constexpr std::uint32_t generations_per_start = 1024;

Result<NodeKey> read_node_key(const std::string &content, const std::string &path)
{
	std::string public_text, private_text, generation_text;
	std::istringstream(content) >> public_text >> private_text >> generation_text;
	const auto public_key = crypto::from_base64(public_text);
	const auto private_key = crypto::from_base64(private_text);
	const auto generation = parse_number(generation_text, UINT32_MAX - generations_per_start);
	if (!public_key || !private_key || !generation || !is_pair({*public_key, *private_key}))
		return fail(
			ErrorKind::corrupt,
			text("node key: ", path,
			     ": it is damaged or another kind of file; without it the node gets a new id"));
	return NodeKey{*public_key, *private_key, static_cast<std::uint32_t>(*generation)};
}

Result<> raise(NodeKey &key, Files &files, const std::string &path)
{
	key.generation += generations_per_start;
	return write_whole(files, path,
			   text(crypto::to_base64(key.public_key), '\n', crypto::to_base64(key.private_pkcs8),
				'\n', key.generation, '\n'));
}

} // namespace

Result<std::string> parse_shared_key(std::string_view written)
{
	written = trimmed(written);
	const bool is_hex = std::ranges::all_of(written, [](char c) { return hex_digit(c) >= 0; });
	if (is_hex && written.size() == 2 * shared_key_bytes) {
		std::string key;
		for (std::size_t at = 0; at < written.size(); at += 2)
			key += static_cast<char>(hex_digit(written[at]) << 4 | hex_digit(written[at + 1]));
		return key;
	}
	if (const auto key = crypto::from_base64(written); key && key->size() == shared_key_bytes)
		return *key;
	if (!is_hex && written.size() == shared_key_bytes)
		return std::string(written);
	return fail(ErrorKind::invalid_argument,
		    text("shared key: it has ", written.size(),
			 is_hex ? " hexadecimal digits" : " characters",
			 ": 32 bytes are needed, as `neuwerkctl genkey` prints them"));
}

bool is_example_key(std::string_view shared_key)
{
	return shared_key == "NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl";
}

Result<NodeKey> start_node_key(Files &files, const std::string &path)
{
	const auto content = files.read(path);
	if (!content && content.error().kind != ErrorKind::not_found)
		return std::unexpected(content.error());
	if (!content || holds_nothing(*content)) {
		const auto made = crypto::generate_signing_key();
		NodeKey key{made.public_key, made.private_pkcs8};
		return raise(key, files, path).transform([&] { return key; });
	}
	auto key = read_node_key(*content, path);
	if (const auto raised = key ? raise(*key, files, path) : Result<>(); !raised)
		log::warning(text("node key: its generation is not saved: ", raised.error().what));
	return key;
}

bool is_pair(const NodeKey &key)
{
	return crypto::verify(key.public_key, "pair", crypto::sign(key.private_pkcs8, "pair").value_or(""));
}

NodeId node_of(std::string_view public_key)
{
	return number_of(crypto::sha256(public_key));
}

KeyId id_of_key(std::string_view shared_key, std::string_view fabric)
{
	return FabricKey(shared_key, fabric).id;
}

std::string name_of_node(NodeId node)
{
	return crypto::to_hex(big_endian(node));
}

std::string name_of_key(KeyId id)
{
	return crypto::to_hex(big_endian(id, 3));
}

} // namespace neuwerk::fabric
